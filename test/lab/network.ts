/** A group that mounts from an NFS server which stops answering. The guest n2 is also the server. */
import { type GuestName, guests } from './lab.ts'
import { ensure, groupIn, type Pair, sleep, statusOf, tandem, until, untilLogged, untilWell } from './pair.ts'
import type { Scenario } from './scenes.ts'

const server = 'n2'
const client = 'n1'
const point = '/mnt/nfs'
/** NFS 4 shows the exported folder as the root folder. */
const group = `Filesystem::10.77.0.2:/::${point}::nfs4::noatime`
const agentsIni = '[Filesystem::10.77.0.2:/]\nretries = 0\nread_within = 2s\n'
/** Two checks, one every 3 s, with a time limit of 2 s each, and 4 s for a slow machine. */
const detectionLimitMs = 3_000 + 2_000 + 3_000 + 2_000 + 4_000
/** 20 s for an umount that waits for the server, 15 s for the forced umount, 10 s for the start on the other node. */
const moveLimitMs = 20_000 + 15_000 + 10_000

const startServer = [
  'modprobe nfsd',
  'mkdir -p /srv/export /var/lib/nfs/v4recovery',
  'mountpoint -q /proc/fs/nfsd || mount -t nfsd nfsd /proc/fs/nfsd',
  'mount -t tmpfs export /srv/export',
  // Without name resolution and rpcbind.
  'exportfs -o rw,no_root_squash,fsid=0,insecure "*:/srv/export"',
  'rpc.mountd -N 2 -N 3',
  'rpc.nfsd -N 3 -G 2 -L 2 2',
].join(' && ')
const silent = /\/mnt\/nfs is mounted, but does not answer within 2 s: its device or server hangs/
const programs = ['rpc.nfsd', 'rpc.mountd', 'exportfs', 'mount.nfs4', 'iptables-legacy']

export const networkScenarios: readonly Scenario[] = [
  {
    name: 'an NFS server stops answering one node: status reports it, and the group moves to the other node',
    programs,
    async run(pair) {
      await untilWell(pair)
      await pair.lab.sh(server, startServer)
      await withNfsGroup(pair, async () => {
        await until(
          'the mount on the client',
          30_000,
          async () => groupIn(await statusOf(pair, client), group)?.on[0] === client,
        )
        await untilWell(pair)
        const mounted = await pair.lab.sh(client, `grep ' ${point} ' /proc/mounts`)
        ensure(/ nfs4 rw,noatime,/.test(mounted), `mounted as ${mounted}`)
        await pair.lab.sh(client, `echo kept >${point}/file && sync`)
        const drop = 'INPUT -i eth0 -p tcp --dport 2049 -j DROP'
        const begunMs = Date.now()
        const since = (): string => `${((Date.now() - begunMs) / 1_000).toFixed(1)} s`
        await untilLogged(pair, client, new RegExp(`has failed: ${silent.source}`), detectionLimitMs, () =>
          pair.lab.sh(server, `iptables-legacy -A ${drop}`),
        )
        console.log(`  detected after ${since()}`)
        await until('the mount on the server itself', moveLimitMs, async () => {
          const now = groupIn(await statusOf(pair, server), group)
          return now?.on.length === 1 && now.on[0] === server && now.state === 'alone'
        })
        console.log(`  moved after ${since()}`)
        const why = groupIn(await statusOf(pair, client), group)?.why ?? ''
        ensure(silent.test(why), why)
        ensure((await pair.lab.sh(server, `cat ${point}/file`)) === 'kept', 'the written file is missing')
        await pair.lab.sh(server, `iptables-legacy -D ${drop}`)
        await tandem(pair, client, `clear ${group}`)
        await untilWell(pair)
      })
      await pair.lab.sh(server, 'rpc.nfsd 0; exportfs -ua; umount /srv/export')
      await untilWell(pair)
    },
  },
]

/** Adds the NFS group to the configuration during `work`, and removes it afterwards. */
async function withNfsGroup(pair: Pair, work: () => Promise<void>): Promise<void> {
  const { lab } = pair
  const onBoth = (command: string) => Promise.all(guests.map((guest: GuestName) => lab.sh(guest, command, 120_000)))
  const changeFiles = async (command: string): Promise<void> => {
    await onBoth(`systemctl stop tandemd && cd /etc/ha.d && ${command} && sync`)
    await onBoth('systemctl start tandemd')
    await sleep(1_000)
  }
  const added = [
    'cp -p haresources /tmp/haresources && cp -p agents.ini /tmp/agents.ini',
    `echo 'n1 ${group}' >>haresources`,
    `printf '${agentsIni.replaceAll('\n', '\\n')}' >>agents.ini`,
  ]
  await changeFiles(added.join(' && '))
  await work()
  await changeFiles('mv /tmp/haresources . && mv /tmp/agents.ini .')
}
