/** The other machine gets a package from the same repository as this host, and in the same version where that is still to be had. */
import { listed } from '../../common/words.ts'
import type { Origin } from './install.ts'
import type { Pair } from './networks.ts'
import { type CopyWishes, missingOn, planCopy } from './serviceSettings.ts'
import { shell } from './shell.ts'
import { patient, printedLines, type Step, script } from './steps.ts'

type Tools = Pick<CopyWishes, 'ask' | 'warn' | 'ending'> & { readonly isDryRun?: boolean | undefined }

const update = (): string => `${shell('lib-apt')}apt_get update >/dev/null 2>&1 || :`

/** `offers` prints `NAME|VERSION|` for each version of its arguments. Each machine has its own file for the distribution, perhaps with another mirror. */
const repositories = {
  apt: {
    offers: `apt-cache madison "$@" | tr -d ' '`,
    update,
    folder: '/sources.list.d/',
    ofDistribution: /\/(debian|ubuntu)[^/]*$/,
  },
  dnf: {
    offers: `dnf -q repoquery --qf '%{name}|%{version}-%{release}|\\n' "$@" 2>/dev/null || :`,
    update: (): string => 'dnf -q --assumeyes --refresh makecache >/dev/null 2>&1 </dev/null || :',
    folder: '/yum.repos.d/',
    ofDistribution: /\/(redhat|rocky|almalinux|centos|oracle)[^/]*\.repo$/i,
  },
}

/** Returns those of the packages that the other machine is to get, and from where. */
export async function planOrigin(
  pair: Pair,
  names: readonly string[],
  versions: Origin['versions'],
  tools: Tools,
): Promise<{ readonly packages: readonly string[]; readonly origin: Origin }> {
  const [here, there] = pair
  const none = { versions: new Map(), sources: [] }
  if (names.length === 0) return { packages: names, origin: none }
  if (here.release !== there.release) return { packages: await thoseOfRelease(pair, names, tools), origin: none }
  if (versions.size === 0) return { packages: names, origin: none }
  const tool = repositories[there.installer]
  async function unknown(before = ''): Promise<string[]> {
    const offers = await printedLines(there.remote, `${before}\n${tool.offers}`, names, patient)
    return names.filter(
      name => versions.has(name) && !offers.some(line => line.startsWith(`${name}|${versions.get(name)}|`)),
    )
  }
  const rare = (await unknown()).length === 0 ? [] : await unknown(tools.isDryRun ? '' : tool.update())
  const found =
    rare.length === 0 ? [] : await printedLines(here.remote, shell('find-sources'), [here.installer, ...rare], patient)
  const foreign = [...new Set(found)].filter(path => !tool.ofDistribution.test(path))
  const lacking = foreign.length === 0 ? [] : await missingOn(there, foreign)
  const files = lacking.some(path => path.includes(tool.folder)) ? lacking : []
  const { steps } = await planCopy(pair, files, { ...tools, given: 'yes', accounts: [], reported: new Map() })
  const read: Step = {
    node: there.name,
    says: 'read the lists of those repositories',
    run: () => script(there.remote, tool.update(), [], patient),
  }
  return { packages: names, origin: { versions, sources: steps.length === 0 ? [] : [...steps, read] } }
}

/** Another release of the system lacks the packages that have a version in their name. */
async function thoseOfRelease(
  [, there]: Pair,
  names: readonly string[],
  { isDryRun, warn }: Tools,
): Promise<readonly string[]> {
  const asks = {
    apt: `${isDryRun ? '' : update()}
for name; do apt-cache policy "$name" | grep -q 'Candidate: [0-9]' || echo "$name"; done`,
    dnf: 'for name; do dnf -q info "$name" >/dev/null 2>&1 || echo "$name"; done',
  }
  const lacking = await printedLines(there.remote, asks[there.installer], names, patient)
  if (lacking.length > 0) warn(`${there.release} has no package ${listed(lacking)}, so ${there.name} does without`)
  return names.filter(name => !lacking.includes(name))
}
