/**
 * Types the commands of docs/getting-started/new-pair.md on two fresh virtual machines, and answers their questions at a terminal. The
 * machines have a direct cable and different names for their interfaces, and each loses its power in turn. Two more machines do the same
 * without fencing, and on two more it makes the mistakes of a beginner. TANDEM_SHOW=1 prints all that the terminal shows.
 */
import { spawn } from 'node:child_process'
import { globSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, test } from 'vitest'
import { openGuests } from '../../scripts/debGuests.mjs'
import { diskFolder, run } from '../../scripts/debSystem.mjs'
import { freshDebian, nodes, personalize } from '../../scripts/firstHour/machines.mjs'
import { plantMistakes } from '../../scripts/firstHour/mistakes.mjs'
import { layCable } from '../../scripts/firstHour/network.mjs'
import { commandsOfPage, firstHour, withoutFencing } from '../../scripts/firstHour/readme.mjs'
import { labFolder as lab } from '../machines/folder.mjs'
import { forMachines } from '../machines/forMachines.ts'
import { chosen, needs } from '../needs.ts'
import { options, root, stage } from '../suite.ts'

const parts = {
  readme: { play: firstHour, hasCable: true },
  unfenced: { play: withoutFencing, hasCable: true },
  mistakes: { play: plantMistakes, hasCable: false },
}
const diagnosis = 'tandem status -v; journalctl -u "tandem*" -n 60 --no-pager -o short-precise | cut -c8-240'

async function onFreshMachines(deb, hasCable, work) {
  const tree = freshDebian(deb)
  const disks = mkdtempSync(join(diskFolder(), 'tandem-first-hour-'))
  const guests = await openGuests({ disks, keep: options.keep, tree, networks: 2 }).catch(error => {
    run(join(lab, 'lab'), ['down'], { allow: true }) // removes the disks
    throw error
  })
  let unplug
  try {
    // The management boards end with the machines.
    spawn(guests.program, ['net', process.execPath, join(lab, 'redfish.mjs')], { stdio: 'ignore' }).unref()
    await personalize(guests, deb)
    if (hasCable) unplug = await layCable(guests)
    await work(guests)
  } catch (error) {
    for (const node of nodes)
      console.log(`--- ${node}\n${await guests.sh(node, diagnosis, { allow: true }).catch(String)}`)
    throw error
  } finally {
    await unplug?.()
    if (options.keep) console.log(`the virtual machines keep running; their folder: LAB_DIR=${disks}`)
    else {
      guests.down()
      rmSync(disks, { recursive: true, force: true })
    }
  }
}

describe('the first hour', needs(...forMachines, 'mmdebstrap'), () => {
  const [build, ...commands] = commandsOfPage()
  const deb = () => globSync(join(root, commands[0].split(' ').at(-1)))[0]
  let buildS
  beforeAll(() => {
    const startedMs = performance.now()
    run('sh', ['-c', build.replace('npm ci && ', '')])
    buildS = (performance.now() - startedMs) / 1000
  })

  for (const [name, { play, hasCable }] of Object.entries(parts))
    test(name, needs(chosen((options.only ?? name) === name)), () =>
      onFreshMachines(deb(), hasCable, guests => play(guests, { check: stage, commands, buildS })),
    )
})
