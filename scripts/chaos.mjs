/** `npm run chaos`: prepares and runs test/chaos/chaos.ts. */
import { prepare, root } from '../test/hosts/prepare.mjs'

const { chaos } = await prepare('chaos', 'test/chaos')
process.exit(
  await chaos(root, process.argv.slice(2)).catch(error => {
    console.error(`chaos failed: ${error.message}`)
    return 1
  }),
)
