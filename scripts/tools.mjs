/** Runs the programs that make packages, and installs those that Debian lacks. */
import { spawnSync } from 'node:child_process'
import { root } from './steps.mjs'

/** Returns the output, if `options.stdio` keeps it. */
export function runTool(file, args, options = {}) {
  const { status, error, stdout } = spawnSync(file, args, { stdio: 'inherit', cwd: root, ...options })
  if (error !== undefined || status !== 0)
    throw new Error(`${file} ${args.join(' ')}: ${error?.message ?? `exit ${status}`}`)
  return stdout
}

export function provideTools(names) {
  const packages = names.filter(
    name => !/^Status: .* installed$/m.test(spawnSync('dpkg', ['-s', name], { encoding: 'utf8' }).stdout ?? ''),
  )
  if (packages.length === 0) return
  const install = ['install', '-y', '-q', '--no-install-recommends', ...packages]
  if (process.getuid?.() !== 0)
    throw new Error(`packaging tools are missing; type as root: apt-get ${install.join(' ')}`)
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }
  if (spawnSync('apt-get', install, { stdio: 'inherit', env }).status === 0) return
  runTool('apt-get', ['update', '-q'], { env })
  runTool('apt-get', install, { env })
}
