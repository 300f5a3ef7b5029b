/** What tandemd and `tandem change-step` would say and do on two stand-ins, for `tandem node replace` typed on alpha. */
import { agentFacts } from '../../../src/agents/builtins.ts'
import { Failure } from '../../../src/common/failure.ts'
import { readSettings } from '../../../src/config/readSettings.ts'
import { textOf } from '../../../src/files/sharedFiles.ts'
import type { Remote } from '../../../src/remote/remote.ts'
import type { Terminal } from '../../../src/system/terminal.ts'
import { type Member, NodeLost } from '../../../src/tools/change/member.ts'
import type { ChangeSession } from '../../../src/tools/change/session.ts'
import type { StandIn } from './standIns.ts'

/** The generations of alpha's copy. The second one is that of the copy which it has left behind. */
export const generations = ['A1A1A1A1A1A1A1A1', 'B0B0B0B0B0B0B0B0'] as const

export const writeGenerations = (...uuids: readonly string[]): string =>
  `echo ${[...uuids, ...Array(4).fill('0'.repeat(16))].slice(0, 4).join(':')}:1:1:0 >/etc/generations`

/** Replaces fields of the status of the group, and of its DRBD resource. */
export interface Told {
  readonly group?: object
  readonly drbd?: object
  /** Of the group, until tandemd runs on beta. */
  alone?: object | undefined
}

/** DRBD connects if tandemd runs on beta, alpha waits for that very peer, and beta's meta data are new or related. The copy takes no time. */
export async function statusOf(alpha: StandIn, beta: StandIn, node: string, told: Told = {}) {
  const [runs, waitsFor] = await Promise.all([
    beta.sh(
      '[ ! -e /run/units/tandemd ] || { echo runs; drbdadm get-gi r0; grep "on beta" /etc/drbd.d/r0.res; } 2>/dev/null || :',
    ),
    alpha.sh('grep "on beta" /run/r0.res || :'),
  ])
  const [, uuids = '', own] = runs.split('\n')
  const isLinked = own?.trim() === waitsFor && new RegExp(`^(0{15}4|${generations.join('|')})`).test(uuids)
  if (isLinked) await beta.sh(`${writeGenerations(generations[0])}; : >/var/lib/tandem/state.json`)
  if (runs !== '') told.alone = undefined
  if (node === 'beta' && runs === '') return undefined
  const peers = isLinked ? [{ name: 'peer', role: 'Secondary', disk: 'UpToDate' }] : []
  return {
    node,
    version: '0.5.0',
    beat: {},
    problems: [],
    nodes: [
      { name: 'alpha', state: 'up' },
      { name: 'beta', state: runs === '' ? 'dead' : 'up' },
    ],
    groups: [
      {
        name: 'main',
        state: 'alone',
        on: ['alpha'],
        couldStartOn: isLinked ? ['beta'] : [],
        ...told.group,
        ...told.alone,
      },
    ],
    drbd: [{ group: 'main', resource: 'r0', disk: 'UpToDate', peers, ...told.drbd }],
  }
}

const read = `cd /etc/ha.d; for file in ha.cf haresources authkeys agents.ini; do [ ! -e $file ] || echo $file $(stat -c %a $file) $(base64 -w0 $file); done
echo change 0 $(base64 -w0 /var/lib/tandem/change.json 2>/dev/null); ip -o -4 addr show eth0 | awk '{ sub("/.*", "", $4); print "eth0 0", $4 }'`

async function memberOn(remote: Remote): Promise<Member> {
  async function sh(text: string, input = ''): Promise<string> {
    const { code, stdout, stderr } = await remote.run(['sh', '-ec', text], { input })
    if (code !== 0) throw code === 255 ? new NodeLost(stderr) : new Failure(stderr)
    return stdout
  }
  const requests = {
    async read() {
      const rows = (await sh(read))
        .trim()
        .split('\n')
        .map(line => line.split(' '))
      const [[, , change], [, , address]] = rows.splice(-2)
      const { stdout } = await remote.run(['tandem', 'status', '--json'])
      return {
        files: Object.fromEntries(
          rows.map(([name, mode, base64]) => [name, { base64, mode: Number.parseInt(mode, 8) }]),
        ),
        change: change && JSON.parse(atob(change)),
        status: stdout ? JSON.parse(stdout) : undefined,
        ...{ version: '0.5.0', past: {}, isLoaded: true, addresses: { eth0: [address] } },
      }
    },
    check: async () => ({ errors: [], warnings: [], warningsBefore: [], digests: {} }),
    begin: ({ change }) => sh('mkdir -p /var/lib/tandem; cat >/var/lib/tandem/change.json', JSON.stringify(change)),
    async install({ files }) {
      for (const [name, file] of Object.entries(files))
        await sh(file ? `base64 -d >/etc/ha.d/${name}` : `rm -f /etc/ha.d/${name}`, file?.base64)
    },
    start: () => sh('systemctl enable --now tandemd'),
    stop: () => sh('systemctl disable --now tandemd'),
    hear: () => sh(':'),
    end: () => sh('rm -f /var/lib/tandem/change.json'),
  }
  return { ...(await requests.read()), name: remote.name, ask: (verb, args) => requests[verb](args) }
}

export async function sessionOn(
  alpha: Remote,
  beta: Remote,
  terminal: Terminal,
  flags: object,
): Promise<ChangeSession> {
  const here = await memberOn(alpha)
  const source = (name: string) => ({ name, text: here.files[name] ? textOf(here.files[name]) : undefined })
  const sources = {
    haCf: source('ha.cf'),
    haResources: source('haresources'),
    authKeys: source('authkeys'),
    agentsIni: source('agents.ini'),
  }
  const { settings } = readSettings(sources, { nodeName: 'alpha', hasScript: () => false, ...agentFacts })
  return {
    ...{ flags, terminal, settings, here, configDir: '/etc/ha.d', named: [] },
    logIn: async () => beta,
    meet: memberOn,
    members: async () => [here],
    close() {},
  }
}
