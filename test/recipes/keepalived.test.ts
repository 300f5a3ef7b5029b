/** `tandem migrate` on two containers with systemd, the package, and the keepalived of their Debian. */
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, inject } from 'vitest'
import { onBoth, type Site } from '../changes/migrate/keepalived.ts'
import { keepalivedScenes } from '../changes/migrate/keepalivedScenes.ts'
import { needs } from '../needs.ts'
import { openContainers } from './containers.ts'
import { debianWith, forRecipes } from './debian.ts'
import { report } from './site.ts'

describe(
  'tandem migrate with keepalived, under systemd',
  { ...needs(...forRecipes, 'systemd-container'), timeout: 600_000 },
  () =>
    keepalivedScenes(async () => {
      const containers = await openContainers(debianWith(['keepalived']))
      const names = ['n1', 'n2'] as const
      const site: Site = {
        names,
        hasSystemd: true,
        lan: containers.lan,
        places: [containers.places.n1, containers.places.n2],
        sh: (side, script) => containers.sh(names[side], `set -e; ${script}`),
      }
      try {
        copyFileSync(inject('deb'), join(containers.share, 'tandem.deb'))
        await onBoth(site, `sed -i '/^127.0.1.1/d' /etc/hosts; printf '10.77.0.1 n1\\n10.77.0.2 n2\\n' >>/etc/hosts`)
        await containers.sh('n1', 'dpkg --install /share/tandem.deb') // the first change brings it to n2
        report(await containers.sh('n1', 'keepalived -v 2>&1 | head -n 1; systemctl --version | head -n 1; node -v'))
        return [site, () => containers.close()]
      } catch (error) {
        await containers.close()
        throw error
      }
    }),
)
