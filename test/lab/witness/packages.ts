/** Replaces the package on a running host, as `apt install` does, and restarts its daemons. The witness has no systemd for that. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ask } from '../../../src/cli/frame/client.ts'
import type { Status } from '../../../src/protocol/status.ts'
import type { Lab } from '../lab.ts'
import { until } from '../pair.ts'
import { installed } from '../protection.ts'
import type { HostName } from '../settings.ts'

export interface Packages {
  /** The built source tree that the site was opened with. */
  readonly product: string
  /** The folder whose `bin/tandemd` starts the witness. */
  readonly ofWitness: string
  treeOn(host: HostName): string
  /** The steps of docs/tasks/upgrade.md, in either direction. */
  change(host: HostName, tree: string): Promise<void>
  /** All hosts have the product again, because they have got their first disks back. */
  reset(): void
}

const supervisor = `#!/bin/sh
folder=\${0%/*/*}
while "$folder/tree/bin/tandemd" "$@"; [ -e "$folder/restart" ]; do rm "$folder/restart"; done
`

/** As dpkg does, it makes new files: a running program keeps its old ones. */
const changeScript = (tree: string): string => `set -e
cd /lab/host${tree}
cp -r --remove-destination bin ${installed}
cp --remove-destination dist/*.cjs ${installed}/dist
for unit in debian/tandem.*.service; do
  copy=/etc/systemd/system/\${unit#debian/tandem.}
  cmp -s $unit $copy || { cp $unit $copy; systemctl daemon-reload; }
done
sync -f ${installed}
cd /
tandem check
systemctl restart tandemd
systemctl restart tandem-beat`

/** @param onWitness the processes of the witness that have this text in their command line */
export function openPackages(lab: Lab, product: string, onWitness: (text: string) => number[]): Packages {
  const ofWitness = join(lab.dir, 'witness-package')
  const changed = new Map<HostName, string>()
  mkdirSync(join(ofWitness, 'bin'), { recursive: true })
  writeFileSync(join(ofWitness, 'bin/tandemd'), supervisor, { mode: 0o755 })

  function link(tree: string): void {
    rmSync(join(ofWitness, 'tree'), { force: true })
    symlinkSync(tree, join(ofWitness, 'tree'))
  }

  async function restart(program: string, signal: NodeJS.Signals): Promise<void> {
    const [old] = onWitness(program)
    process.kill(old!, signal)
    await until(`the next ${program} on the witness`, 60_000, async () => (onWitness(program)[0] ?? old) !== old, 50)
  }

  link(product)
  return {
    product,
    ofWitness,
    treeOn: host => changed.get(host) ?? product,
    async change(host, tree) {
      changed.set(host, tree)
      if (host !== 'w') return void (await lab.sh(host, changeScript(tree)))
      link(tree)
      writeFileSync(join(ofWitness, 'restart'), '')
      await restart('dist/tandemd.cjs', 'SIGUSR2')
      await until('the new manager of the witness', 60_000, () => statusOfWitness(lab))
      await restart('tandem-beat', 'SIGTERM')
    },
    reset() {
      changed.clear()
      link(product)
    },
  }
}

/** undefined if the manager does not answer. */
export async function statusOfWitness({ dir }: Lab): Promise<Status | undefined> {
  const reply = await ask(join(dir, 'witness/run'), { verb: 'status' }, { timeoutMs: 3_000 })
  return reply.ok ? reply.answer.status : undefined
}
