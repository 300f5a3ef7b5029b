/** How the time and the memory of `tandem setup --disk` grow with the data. The stand-in has a real disk and rsync, but no DRBD. */
import { randomUUID } from 'node:crypto'
import { fileSystemStep, firstCopyStep, lastCopyStep, releaseStep } from '../src/tools/setup/diskSteps.ts'
import { findFolders } from '../src/tools/setup/folders.ts'
import type { Machine } from '../src/tools/setup/machine.ts'
import { openStandIn } from '../test/changes/setup/standIns.ts'
import { spread } from '../test/hosts/stats.ts'
import type { Study } from './study.ts'

const diskMegabytes = 2_500

/** Half of the data are in files of 10 kB, a hundred in a folder, and half in one large file. */
const fill = `perl -e 'for my $n (1 .. $ARGV[0] * 50) {
    my $folder = "/srv/shop/" . int($n / 100); mkdir $folder; open my $file, ">", "$folder/$n" or die; print $file "x" x 10240 }' "$1"
  head -c "$(($1 / 2))M" /dev/urandom >/srv/shop/large; /bin/sync; sleep 3`

/** Notes the peak memory of each program that copies or lists the files. */
const meter = `for name in rsync find awk; do
  printf '#!/bin/sh\\nexec /usr/bin/time -q -a -o /run/peaks -f %%M /usr/bin/%s "$@"\\n' $name >/usr/local/sbin/$name; chmod +x /usr/local/sbin/$name
done`

async function copyOnce(megabytes: number) {
  const host = await openStandIn('alpha', diskMegabytes)
  try {
    await host.sh(`set -- ${megabytes}; ${fill}; ${meter}; rm /usr/local/sbin/sync`)
    const machine = { name: 'alpha', remote: { ...host, close() {} } } as unknown as Machine
    const beganMs = performance.now()
    const folders = await findFolders(
      [machine, machine],
      '/srv/shop',
      { moving: [], inside: [], reported: [], ofRoot: [] },
      () => {},
    )
    const resource = { name: 'r0', minor: 0, port: 7788, isNine: false, ends: [] }
    const disk = { resource, folders, uuid: randomUUID(), ending: '' }
    const steps = [
      fileSystemStep(
        machine,
        { device: '/dev/shared', path: '/dev/shared', bytes: diskMegabytes * 2 ** 20, signatures: [] },
        disk,
      ),
      firstCopyStep(machine, disk, { show() {}, end() {} }),
      lastCopyStep(machine, disk, []),
      releaseStep(machine, disk),
    ]
    for (const step of steps) await step.run()
    const tookS = (performance.now() - beganMs) / 1_000
    const programsKb = Number(await host.sh('sort -n /run/peaks | tail -n 1'))
    return { tookS, programsMiB: programsKb / 1_024, commandMiB: process.memoryUsage().rss / 2 ** 20 }
  } finally {
    await host.close()
  }
}

const figures = [
  ['tookS', 'time, s', 12],
  ['programsMiB', 'largest program, MiB', 1.25],
  ['commandMiB', 'the command, MiB', 1.25],
] as const

export async function setupCopy(runs: number): Promise<Study> {
  const [small, large]: Awaited<ReturnType<typeof copyOnce>>[][] = [[], []]
  for (let run = 0; run < runs; run++) {
    small!.push(await copyOnce(100))
    large!.push(await copyOnce(1_000))
  }
  const rows = figures.map(([key, figure, limit]) => {
    const [few = 0, many = 0] = [small!, large!].map(all => spread(all.map(one => one[key])).median)
    return { figure, few, many, ratio: many / few, limit }
  })
  const failures = rows.flatMap(({ figure, ratio, limit }) =>
    ratio <= limit ? [] : `${figure}: the ratio is above ${limit}`,
  )
  const text = [
    `| median of ${runs} | 100 MB, 5 000 files | 1 000 MB, 50 000 files | ratio |`,
    '|---|---|---|---|',
    ...rows.map(
      ({ figure, few, many, ratio }) => `| ${figure} | ${few.toFixed(1)} | ${many.toFixed(1)} | ${ratio.toFixed(2)} |`,
    ),
    ...failures.map(one => `FAILED ${one}`),
  ]
  return { figures: rows, text: text.join('\n'), failures }
}
