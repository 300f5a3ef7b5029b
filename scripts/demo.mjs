/** `npm run demo`: prepares and runs bench/demo.ts. */
import { prepare, root } from '../test/hosts/prepare.mjs'

const { demo } = await prepare('demo')
process.exit(
  await demo(root, process.argv.slice(2)).catch(error => {
    console.error(`demo failed: ${error.message}`)
    return 1
  }),
)
