/** `npm run test:lab`: prepares and runs test/lab/testLab.ts. Without virtual machines it prints a warning and skips the test. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { prepare, root } from '../test/hosts/prepare.mjs'

/** The laboratory: a folder with the programs `lab` and `client.mjs`, which control virtual machines with a DRBD kernel. */
const lab = process.env.TANDEM_LAB ?? join(dirname(root), 'shared', 'lab')

const why = !existsSync(join(lab, 'client.mjs'))
  ? `${lab} does not have the programs that start virtual machines; set TANDEM_LAB to their folder`
  : process.getuid?.() !== 0
    ? 'it starts virtual machines, which requires root; type: sudo npm run test:lab'
    : undefined
if (why === undefined) {
  const { testLab } = await prepare('testLab', 'test/lab')
  process.exit(
    await testLab(root, lab, process.argv.slice(2)).catch(error => {
      console.error(`test:lab failed: ${error.message}`)
      return 1
    }),
  )
}
console.log(`\n*** SKIPPED: test:lab did not run: ${why}. Real DRBD was not tested. ***\n`)
