/** Two fresh Debian machines as the installer leaves them, and a terminal on alpha at which the test types. */
import { cpSync } from 'node:fs'
import { basename, join } from 'node:path'
import { typeAtTerminal } from '../../test/docs/terminal.ts'
import { debianTree, inTree, must } from '../debSystem.mjs'

export const passwords = { anna: 'secret of anna', root: 'secret of root', board: 'secret' }
export const nodes = ['alpha', 'beta']

/**
 * A Debian 13 with sshd in its default settings and the user anna, who may use sudo. It is made once and reused. The machines
 * cannot reach the archive, so the packages that apt will want are in its cache; none of them is installed.
 */
export function freshDebian(deb) {
  const tree = debianTree(
    'tandem-first-hour-trixie',
    'trixie',
    `apt-get install -y -q --no-install-recommends openssh-server sudo e2fsprogs iputils-ping iptables perl python3
    useradd -m -s /bin/bash -G sudo anna; printf 'anna:${passwords.anna}\\nroot:${passwords.root}\\n' | chpasswd
    mkdir -p /var/log/journal`,
  )
  cpSync(deb, join(tree, 'tmp/tandem.deb'))
  inTree(tree, 'apt-get install -y -q --download-only /tmp/tandem.deb nginx fence-agents-redfish; rm /tmp/tandem.deb')
  return tree
}

/** Gives each machine its own host keys, and a router. Only alpha knows the name of the other machine. */
export async function personalize({ sh }, deb) {
  const own = `rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh; ip route add default via 10.77.0.254`
  await Promise.all(nodes.map(node => sh(node, own)))
  await sh('alpha', `printf '127.0.0.1 localhost\\n127.0.1.1 alpha\\n10.77.0.2 beta\\n' >/etc/hosts`)
  await sh('beta', `printf '127.0.0.1 localhost\\n127.0.1.1 beta\\n' >/etc/hosts; sync`)
  cpSync(deb, join(process.env.LAB_DIR, 'share', 'package.deb'))
  await sh('alpha', `mkdir -p dist/deb; cp /lab/share/package.deb dist/deb/${basename(deb)}`)
}

/** All that `tandem setup` could leave behind on a machine, as text that can be compared. */
export async function traces({ sh }) {
  const look = `dpkg-query -W; find /etc/ha.d /etc/hosts /root/.ssh /home/anna/.ssh /var/lib/tandem -type f | sort | xargs sha256sum
    ls -A /tmp /run/sudo/ts | grep -v ^systemd-private; systemctl is-enabled tandemd nginx; systemctl is-active tandemd nginx
    ip -o addr | awk '{print $2, $4}'`
  return (await Promise.all(nodes.map(node => sh(node, `(${look}) 2>/dev/null`, { allow: true })))).join('\n')
}

export const typeOnAlpha = ({ program }, command, answers = []) =>
  typeAtTerminal([program, 'exec', 'alpha'], command, answers)

export function mustShow({ code, output: shown }, wanted, ...patterns) {
  must(code === wanted, `exit code ${code}, not ${wanted}:\n${shown.slice(-3000)}`)
  for (const pattern of patterns)
    must(pattern.test(shown), `the terminal does not show ${pattern}:\n${shown.slice(-3000)}`)
  for (const password of [passwords.anna, passwords.root]) must(!shown.includes(password), 'a password was shown')
}

export const loginAnswers = [
  [/fingerprints equal/, 'y'],
  [/^User for the login/, ''],
  [/^Password of anna|password for anna/, passwords.anna],
]
