import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { type Need, program } from '../needs.ts'
import { labFolder } from './folder.mjs'

/** What tests on virtual machines need. `lab up` installs its own packages. */
export const forMachines: readonly Need[] = [
  'root',
  program(existsSync(join(labFolder, 'client.mjs')), 'client.mjs in TANDEM_LAB'),
]
