/** `npm run bench`: prepares and runs bench/bench.ts. */
import { prepare, root } from '../test/hosts/prepare.mjs'

const { bench } = await prepare('bench')
process.exit(
  await bench(root, process.argv.slice(2)).catch(error => {
    console.error(`bench failed: ${error.message}`)
    return 1
  }),
)
