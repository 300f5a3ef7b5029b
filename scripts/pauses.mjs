/** `npm run pauses`: prepares and runs test/chaos/pauses.ts. */
import { prepare, root } from '../test/hosts/prepare.mjs'

const { pauses } = await prepare('pauses', 'test/chaos')
process.exit(
  await pauses(root, process.argv.slice(2)).catch(error => {
    console.error(`pauses failed: ${error.message}`)
    return 1
  }),
)
