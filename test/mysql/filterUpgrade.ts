/** On whole nodes: a pair has a filter and the state of a release that did not know filters, and then gets a second one. */
import assert from 'node:assert/strict'
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { signal } from '../hosts/shell.ts'
import { ended, group, pidOf, startDaemon, status, untilStatus } from '../integration/nodeTestbed.ts'
import { name } from './member.ts'
import { ignoring } from './settingSteps.ts'
import {
  crash,
  follow,
  lostRows,
  openWholePair,
  problemIn,
  stepOf,
  typeOn,
  untilProblem,
  untilServed,
} from './wholePair.ts'

export async function filterUpgrade(): Promise<void> {
  const pair = await openWholePair('')
  const { replica, members } = pair
  const untilPromised = async (): Promise<void> => {
    for (const one of members) {
      assert.equal((await untilProblem(one, /database scratch.*before its upgrade/)).level, 'warning')
      const promise = / starts on db2 .*may lack the rows of the database scratch \(not tried on db2\)$/
      await untilStatus(one.node, 'the promise', seen => promise.test(group(seen, name).ifDies), 90_000)
    }
  }
  try {
    for (const { node } of members) signal(pidOf(node, 'tandemd')!, 'SIGUSR2')
    for (const { node } of members) await ended(node.daemon!)
    await replica.server.run(...ignoring('scratch'))
    for (const { node } of members) {
      rmSync(`${node.stateDir}/agents/mysqlrole-main.inherited.json`)
      for (const file of globSync(`${node.runDir}/agents/mysqlrole-main.json`))
        writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), risks: undefined }))
      startDaemon(pair.testbed, node)
    }
    await untilPromised()

    await replica.server.run(...ignoring('scratch,app'))
    await untilServed(pair)
    for (const one of members) {
      assert.equal((await untilProblem(one, /replicate_ignore_db=app can keep/)).level, 'error')
      assert.doesNotMatch(group((await status(one.node))!, name).ifDies, / starts on /)
    }
    await replica.server.run(...ignoring('scratch'))
    for (const one of members) {
      await untilProblem(one, /db2 may lack the rows of the database app/)
      const { code, out } = await typeOn(pair, one.node.name, `tandem switchover ${name}`)
      assert.deepEqual([code, /may lack the rows of the database app/.test(out)], [4, true], out)
    }

    await follow(pair, replica, stepOf(await untilProblem(replica, /db2 may lack/), /reseed/))
    await untilPromised()
    for (const { node } of members) assert.equal(problemIn((await status(node))!, /database app/), undefined)
    await crash(pair)
    assert.deepEqual(await lostRows(pair), [])
  } finally {
    await pair.close()
  }
}
