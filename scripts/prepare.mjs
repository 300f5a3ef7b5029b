/**
 * npm runs this after `npm ci`, before `npm pack`, and to install from a git URL: it builds what the tarball holds.
 *
 * For a git URL it runs twice, each time in a clone: from a second npm that is to fetch the tools, and then from the first one.
 * With -g the second npm is global too, so it fetches no tools, and installs the clone instead. This script makes up for that.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'

const { _PACOTE_NO_PREPARE_: isSecondNpm, npm_config_global_prefix: prefix = '', npm_execpath: npm } = process.env

function fetchTools() {
  const here = ['--global=false', '--location=project', '--prefix=.']
  const words = [npm, 'ci', ...here, '--include=dev', '--ignore-scripts']
  execFileSync(process.execPath, words, { stdio: ['ignore', 2, 2] })
}

function repairGlobalInstallation() {
  // Without --install-links, the second npm has replaced this folder with a link to the clone, which is about to be deleted.
  const home = join(prefix, 'lib/node_modules/tandem')
  if (existsSync(home) && realpathSync(home) === process.cwd()) {
    unlinkSync(home)
    mkdirSync(home)
  }
  fetchTools()
}

if (existsSync('node_modules/esbuild')) await import('./build.mjs')
else if (isSecondNpm) repairGlobalInstallation()
else {
  console.error('Tandem cannot be built without esbuild. In a checkout, type: npm ci')
  console.error('If this is an installation from git, type: npm pack git+URL && npm install -g ./tandem-*.tgz')
  process.exit(1)
}
