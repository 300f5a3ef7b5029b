/** Mistakes in the first hour. `tandem setup` must name each one, say what to type, and leave both machines as they were. */
import { must } from '../debSystem.mjs'
import { loginAnswers, mustShow, nodes, passwords, traces, typeOnAlpha } from './machines.mjs'

const setup = (more = '', node = 'beta') =>
  `tandem setup ${node} --yes ${more.includes('--address') ? '' : '--address 10.77.0.100 '}--service nginx ${more}`
const boards = '--fence alpha=10.77.0.201 --fence beta=10.77.0.202 --fence-user ha'
const firewall = verb => `iptables-legacy ${verb} INPUT -p udp --dport 694 -j DROP`

/**
 * `plant` and `mend` are shell commands for the machine `on` (default: beta). `shows` has patterns for the output, and `code` is the
 * exit code (default: 4, refused).
 */
const mistakes = [
  {
    name: 'a typo in the name of the node',
    type: setup('', 'betta'),
    shows: [/does not know the name betta; did you mean beta\?/],
  },
  {
    name: 'a typo in the name of the service',
    type: 'tandem setup beta --yes --address 10.77.0.100 --service ngnix',
    shows: [/no service "ngnix".*did you mean nginx\?/],
  },
  {
    name: 'a typo in the address',
    type: setup('--address 10.77.9.100'),
    shows: [/in no network.*write an unused address in 10\.77\.0\.0\/24/],
  },
  {
    name: 'the address of a node',
    type: setup('--address 10.77.0.2'),
    shows: [/address of beta itself.*write an unused/],
  },
  {
    name: 'the address of another host',
    type: setup('--address 10.77.0.254'),
    shows: [/another host has the address.*write an unused/],
  },
  {
    name: 'a ping node that does not answer',
    type: setup('--ping 10.77.0.253'),
    shows: [/does not answer a ping.*write a router/],
  },
  {
    name: 'the wrong interface for the address',
    type: setup('--address 10.77.0.100/24/eth1'),
    shows: [/wrong interface.*write 10\.77\.0\.100\/24\/eth0/],
  },
  {
    name: 'the wrong interface for heartbeats',
    type: setup('--interface eht0'),
    shows: [/no interface eht0.*--interface eth0/],
  },
  {
    name: 'an unknown host key, with --yes and no terminal',
    type: `${setup()} </dev/null`,
    shows: [/not in known_hosts/, /--host-key SHA256:\S{43}/],
  },
  {
    name: 'an unknown host key that is not confirmed',
    type: setup(),
    answers: [[/fingerprints equal/, '']],
    shows: [/ssh-keygen -lf/, /was not accepted/],
  },
  {
    name: 'a changed host key',
    on: 'alpha',
    plant: 'mkdir -p .ssh; echo "beta $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >.ssh/known_hosts',
    mend: 'rm -r .ssh',
    type: setup(),
    shows: [/host key of beta has changed/, /ssh-keygen -R beta -f \/root\/\.ssh\/known_hosts/],
  },
  {
    name: 'the password of root',
    type: setup('--user root'),
    answers: [[/^Password of root/, passwords.root]],
    shows: [/refuses the password of root.*--user NAME/],
  },
  {
    name: 'a closed port for ssh',
    plant: 'systemctl stop ssh',
    mend: 'systemctl start ssh',
    type: setup(),
    shows: [/refuses connections to port 22.*systemctl start ssh/s],
  },
  {
    name: 'a closed port for heartbeats on beta',
    plant: firewall('-I'),
    mend: firewall('-D'),
    type: setup(),
    shows: [/do not reach beta on eth0, UDP port 694/, /iptables -I INPUT -s 10\.77\.0\.1 /],
  },
  {
    name: 'a closed port for heartbeats on alpha',
    on: 'alpha',
    plant: firewall('-I'),
    mend: firewall('-D'),
    type: setup(),
    shows: [/do not reach alpha on eth0/],
  },
  {
    name: 'another version of Debian (in os-release only)',
    plant: `sed -i 's/^VERSION_ID=.*/VERSION_ID="12"/' /usr/lib/os-release`,
    mend: `sed -i 's/^VERSION_ID=.*/VERSION_ID="13"/' /usr/lib/os-release`,
    type: setup(),
    shows: [/beta runs debian 12, but alpha runs debian 13/, /--allow-other-release/],
  },
  {
    name: 'a node of another cluster',
    plant: 'mkdir /etc/ha.d; echo node beta gamma >/etc/ha.d/ha.cf',
    mend: 'rm -r /etc/ha.d',
    type: setup(),
    shows: [/beta is already in a cluster: its ha\.cf lists beta, gamma/, /mv \/etc\/ha\.d\/ha\.cf /],
  },
  {
    name: 'no mistake, but --dry-run, typed with sudo',
    type: `runuser -u anna -- sudo -k ${setup('--dry-run')}`,
    code: 0,
    shows: [/Password of anna on beta/, /On beta:\n.*install tandem/, /ucast eth1 10\.77\.1\.2/],
  },
  {
    name: 'a wrong password for the power switches, which shows only after the start',
    type: setup(boards),
    answers: [[/^Password of the power switches/, 'wrong']],
    code: 1,
    shows: [/failed on beta: ask the power switches/, /All changes were undone/],
  },
]

export async function plantMistakes(guests, { check, commands: [install] }) {
  const { sh } = guests
  await check('the package is installed on alpha, without what it only recommends', async () => {
    for (const node of nodes) await sh(node, `echo 'APT::Install-Recommends "false";' >/etc/apt/apt.conf.d/50small`)
    await sh('alpha', `${install} -y`, { timeout: 600_000 })
  })
  for (const { name, on = 'beta', plant = ':', mend = ':', type, answers = [], code = 4, shows } of mistakes)
    await check(name, async () => {
      await sh(on, plant)
      const before = await traces(guests)
      mustShow(await typeOnAlpha(guests, type, [...answers, ...loginAnswers]), code, ...shows)
      const after = await traces(guests)
      const only = (a, b) => a.split('\n').filter(line => !b.split('\n').includes(line))
      must(after === before, `left behind: ${only(after, before)}; gone: ${only(before, after)}`)
      await sh(on, mend)
    })
  await check('after all that, with typos at the questions and without fencing, the pair starts', async () => {
    const answers = [
      [/^Service address/, ['10.77.0.1OO', '10.77.0.100']],
      [/^Services/, ['ngnix', 'nginx']],
      [/^Health check \[http:/, ''],
      [/^Data of the services|^Ping node|^Power switch/, ''],
      [/Go on\?/, 'y'],
    ]
    const typed = await typeOnAlpha(guests, 'tandem setup 10.77.0.2', [...answers, ...loginAnswers])
    mustShow(typed, 0, /is not an IP address/, /did you mean nginx/, /if alpha dies now: web starts on beta/)
  })
}
