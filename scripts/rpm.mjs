/**
 * `npm run rpm`: builds the packages for the RHEL family in dist/rpm, from the lists, units and scripts in debian/. It needs rpmbuild,
 * on Debian or RHEL. The same checkout and tools always give identical packages.
 *   --out DIR             write the packages to another folder
 *   --node PROGRAM, --node-license FILE, --without-node   as for scripts/deb.mjs
 *   --sign KEY            sign the packages with this key of GnuPG; each signature is another one
 *   --version X           use another version than that of package.json, for tests of an upgrade
 */
import { spawnSync } from 'node:child_process'
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { chosenNode, copyNode, copyrightOf, nodeOptions } from './privateNode.mjs'
import { filesSection, layOut, setModes } from './rpmFiles.mjs'
import { root } from './steps.mjs'
import { runTool } from './tools.mjs'

const names = ['tandem', 'tandem-heartbeat-commands']

const read = path => readFileSync(join(root, path), 'utf8')
const escaped = text => text.replaceAll('%', '%%')

/** Installs rpmbuild if it is missing. */
function installTools() {
  const has = program => spawnSync(program, ['--version']).error === undefined
  if (has('rpmbuild')) return
  const isDebian = has('apt-get')
  const install = isDebian ? 'apt-get install -y -q --no-install-recommends rpm' : 'dnf install -y rpm-build'
  if (process.getuid?.() !== 0) throw new Error(`rpmbuild is missing; type as root: ${install}`)
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }
  runTool('sh', ['-c', isDebian ? `${install} || { apt-get update -q && ${install}; }` : install], { env })
}

/** What the Debian package says about itself. */
function readDebian() {
  const control = read('debian/control')
  const [, packager, date] = /^ -- (.*?) {2}(.*?)$/ms.exec(read('debian/changelog'))
  const descriptions = [...control.matchAll(/^Description:.*\n((?: .*\n)+)/gm)]
  return {
    packager,
    date: new Date(date),
    oldestNode: /nodejs \(>= ([\d.]+)/.exec(control)[1],
    descriptions: descriptions.map(([, text]) => text.replace(/^ (\.$)?/gm, '').trim()),
  }
}

/** A script of the Debian package, as a part of a scriptlet. */
const scriptlet = name =>
  escaped(read(`debian/tandem.${name}`))
    .replace(/^#(!.*|DEBHELPER#)\n+/gm, '')
    .replaceAll('deb-systemd-invoke', 'systemctl')

/** The licences of Tandem and of the libraries in its bundles, as an SPDX expression. */
function licences(node) {
  const found = read('dist/pages/copyright').match(/(?<=^License: )(BSD-\d-Clause|\w+(-\d\.\d)?)/gm)
  return [...new Set([...found, ...(node ? ['MIT'] : [])])].sort().join(' AND ')
}

function writeSources(sources, node) {
  for (const name of names) layOut(name, join(sources, name))
  cpSync(join(root, 'rpm/firewalld.xml'), join(sources, 'tandem/usr/lib/firewalld/services/tandem.xml'))
  if (node) {
    copyNode(node, join(sources, 'tandem/usr/lib/tandem/node'))
    appendFileSync(join(sources, 'tandem/usr/share/licenses/tandem/copyright'), copyrightOf(node))
  }
  for (const name of names) {
    setModes(join(sources, name))
    writeFileSync(join(sources, `${name}.files`), filesSection(join(sources, name)))
  }
  for (const name of ['preinst', 'postinst', 'prerm']) writeFileSync(join(sources, name), scriptlet(name))
}

function pack(folder, debian, version, node) {
  const [weekday, day, month, year] = debian.date.toUTCString().split(/,? /)
  const macros = {
    tandem_version: node ? `${version}+node${node.version}` : version,
    tandem_has_node: node ? 1 : 0,
    tandem_oldest_node: debian.oldestNode,
    tandem_license: licences(node),
    tandem_packager: debian.packager,
    tandem_date: `${weekday} ${month} ${day} ${year}`,
    tandem_description: `%{expand:${escaped(debian.descriptions[0])}}`,
    tandem_commands_description: `%{expand:${escaped(debian.descriptions[1])}}`,
    _topdir: folder,
    _tmppath: folder,
    _rpmfilename: '%%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm',
    _buildhost: 'localhost',
    use_source_date_epoch_as_buildtime: 1,
    clamp_mtime_to_source_date_epoch: 1,
    // `tandem setup` packs the installed files again, and relies on this format (src/tools/setup/installedRpm.ts).
    _rpmformat: 4,
    _binary_payload: 'w9.gzdio',
  }
  const defines = Object.entries(macros).flatMap(([name, value]) => ['--define', `${name} ${value}`])
  const target = ['--target', node ? node.processor.rpm : 'noarch']
  const env = { PATH: process.env.PATH, HOME: folder, LC_ALL: 'C.UTF-8', TZ: 'UTC' }
  const seconds = `${debian.date.getTime() / 1000}`
  // Files that are older than SOURCE_DATE_EPOCH would keep their own time.
  runTool('find', ['SOURCES', '-exec', 'touch', '-h', '-d', `@${seconds}`, '{}', '+'], { cwd: folder })
  runTool('rpmbuild', ['-bb', '--quiet', ...target, ...defines, join(root, 'rpm/tandem.spec')], {
    env: { ...env, SOURCE_DATE_EPOCH: seconds },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
}

/** The rpm of Debian 12 looks for a program gpg2, which that system does not have. */
function sign(folder, files, key) {
  const defines = ['--define', '__gpg /usr/bin/gpg', '--define', `_gpg_name ${escaped(key)}`]
  runTool('rpmsign', ['--addsign', ...defines, ...files], { cwd: folder, stdio: ['inherit', 'ignore', 'inherit'] })
}

const folder = mkdtempSync(join(tmpdir(), 'tandem-rpm-'))
try {
  const text = { type: 'string' }
  const { values } = parseArgs({ options: { out: text, version: text, sign: text, ...nodeOptions } })
  const debian = readDebian()
  const version = values.version ?? JSON.parse(read('package.json')).version
  if (!/^\d[\w.+~^]*$/.test(version))
    throw new Error(`"${version}" is no version for an RPM; write digits, letters and . + ~, as in 1.2.3~rc1`)
  const node = chosenNode(values)
  if (!existsSync(join(root, 'node_modules/esbuild'))) throw new Error('esbuild is missing; type: npm ci')
  installTools()
  runTool(process.execPath, ['scripts/build.mjs'], {
    env: { ...process.env, ...(values.version && { TANDEM_VERSION: values.version }) },
  })
  writeSources(join(folder, 'SOURCES'), node)
  pack(folder, debian, version, node)
  const built = readdirSync(join(folder, 'RPMS')).sort()
  if (values.sign !== undefined) sign(join(folder, 'RPMS'), built, values.sign)
  const out = resolve(values.out ?? join(root, 'dist/rpm'))
  mkdirSync(out, { recursive: true })
  // Older packages of the same kind go, so that tandem-*.x86_64.rpm names one version.
  const kindOf = name => name.replace(/-\d.*-\d+\./, '.')
  for (const name of readdirSync(out)) if (built.map(kindOf).includes(kindOf(name))) rmSync(join(out, name))
  for (const name of built) {
    cpSync(join(folder, 'RPMS', name), join(out, name))
    console.log(join(out, name))
  }
} catch (error) {
  console.error(`npm run rpm: ${error.message}`)
  process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
