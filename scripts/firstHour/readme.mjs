/** Follows docs/getting-started/new-pair.md on two fresh machines, and compares its samples. */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { commandsIn } from '../../test/docs/page.ts'
import { pageAtTerminal } from '../../test/docs/terminal.ts'
import { must } from '../debSystem.mjs'
import { root } from '../steps.mjs'
import { loginAnswers, mustShow, nodes, passwords, traces, typeOnAlpha } from './machines.mjs'
import { cableAddress, interfaces, otherThan } from './network.mjs'

const mostCommands = 5
const mostSeconds = 600

const path = join(root, 'docs/getting-started/new-pair.md')
const sections = {
  build: ['Build the package'],
  fenced: ['Install it', 'A pair with power switches'],
  unfenced: ['Install it', 'Set up the pair', 'Prove a fail-over', 'Read the status'],
}

/** What a reader with power switches must type, from the build on. `tandem status` is not among it: setup ends with that. */
export function commandsOfPage() {
  const all = commandsIn(readFileSync(path, 'utf8'))
  for (const { section, host, command } of all)
    must(host === 'alpha' && Object.values(sections).flat().includes(section), `no test plays ${host}# ${command}`)
  const commands = all
    .filter(({ section }) => [...sections.build, ...sections.fenced].includes(section))
    .map(({ command }) => command)
    .filter(command => command !== 'tandem status')
  must(commands.length <= mostCommands, `the page has ${commands.length} commands`)
  return commands
}

function pageOn(guests, sections, answers) {
  const page = pageAtTerminal(path, host => [guests.program, 'exec', host], answers, { sections })
  const type = async (command, ...patterns) =>
    mustShow({ code: 0, output: await page.play(`alpha# ${command}`) }, 0, ...patterns)
  return { ...page, type }
}

const answers = [
  [/Continue\? \[Y\/n\]|Go on\?/, 'y'],
  ...loginAnswers,
  [/^Service address/, '10.77.0.100'],
  [/^Services/, 'nginx'],
  [/^Health check \[http:/, ''],
  [/^Data of the services \[yes\]/, ''],
  [/^Ping node \[10\.77\.0\.254\]/, ''],
  [/^Power switch of alpha/, '10.77.0.201'],
  [/^Power switch of beta/, '10.77.0.202'],
  [/^User on the management boards/, 'ha'],
  [/^Password of the power switches/, passwords.board],
]

const afterSetup = [/ucast ens19 10\.77\.1\.1/, /all well/, /if alpha dies now: web starts on beta/]

async function mustUseCable({ sh }) {
  const output = await sh('alpha', 'tandem status -v')
  mustShow({ code: 0, output }, 0, /ucast\s+eth1\s+10\.77\.1\.2\s+up/)
}

/**
 * Resolves when a client has got the page of nginx. Rejects after `limitS`.
 * @param {{ program: string }} guests
 * @param {number} limitS
 */
async function untilServed({ program }, limitS) {
  const client = `const endMs = performance.now() + ${limitS * 1000}
    do {
      const page = await fetch('http://10.77.0.100/', { signal: AbortSignal.timeout(1000) }).then(r => r.text()).catch(String)
      if (page.includes('Welcome to nginx')) process.exit(0)
      await new Promise(resolve => setTimeout(resolve, 100))
    } while (performance.now() < endMs)
    process.exit(1)`
  await promisify(execFile)(program, ['net', process.execPath, '--input-type=module', '-e', client]).catch(() =>
    must(false, `a client has got no page within ${limitS} s`),
  )
}

/**
 * Each machine in turn loses its power while it runs the group, after the other one has promised to take over.
 * @param {Awaited<ReturnType<typeof import('../debGuests.mjs').openGuests>>} guests
 * @param {(name: string, work: () => Promise<string | undefined>) => Promise<void>} check
 */
async function losePower(guests, check) {
  const { sh, control, until, status, runsOn } = guests
  const untilShown = async (node, pattern) => {
    let shown = ''
    const look = async () => {
      shown = await sh(node, 'tandem status -v', { allow: true }).catch(String)
      return pattern.test(shown) || shown
    }
    await until(`${pattern} on ${node}`, look, 180)
    return pattern.exec(shown)
  }
  const first = (await status('alpha')).groups[0].owner
  for (const node of [first, otherThan(first)]) {
    const survivor = otherThan(node)
    await check(`${node} loses its power, and ${survivor} serves the page`, async () => {
      const promise = new RegExp(`all well.*if ${node} dies now: (web starts on ${survivor}[^\\n]*)`, 's')
      const [, promised] = await untilShown(survivor, promise)
      const lostMs = performance.now()
      await control({ command: 'crash', node })
      const carrier = () => sh(survivor, `cat /sys/class/net/${interfaces[survivor].cable}/carrier`)
      await until('no carrier on the cable', async () => (await carrier()) === '0', 8)
      await untilServed(guests, 120)
      const outageS = (performance.now() - lostMs) / 1000
      await until(`the service on ${survivor}`, runsOn(survivor))
      const shown = await sh(survivor, 'tandem status -v; tandem status --links', { allow: true })
      must(!shown.includes(cableAddress(survivor)), `${survivor} shows its own address:\n${shown}`)
      return `after ${outageS.toFixed(1)} s; status had said "${promised}"`
    })
    await check(`${node} comes back`, async () => {
      // With fencing, the other node may have switched it on already.
      await control({ command: 'start', node }).catch(error => must(/already on/.test(error.message), error.message))
      await untilShown(node, /all well/)
    })
  }
}

/** The same without power switches. The take-over then depends on what the survivor finds out over the network. */
export async function withoutFencing(guests, { check, commands: [install, setup] }) {
  const page = pageOn(guests, sections.unfenced, [[/^Power switch/, ''], ...answers])
  await check(install, () => page.type(install))
  await check(`${setup}, without power switches`, () => page.type(setup, /Without fencing/, ...afterSetup))
  await check('heartbeats cross the cable', () => mustUseCable(guests))
  await check('tandem drill', () => page.type('tandem drill', /drill passed/))
  await check('tandem status', () => page.until('alpha# tandem status').then(() => undefined))
  page.expectAllPlayed()
  await losePower(guests, check)
}

/** `commands` are those after the build, which has taken `buildS` on this host. */
export async function firstHour(guests, { check, commands, buildS }) {
  const { sh, control } = guests
  const boots = async () => (await control({ command: 'status' })).nodes.map(node => node.boots).join()
  const bootsBefore = await boots()
  const startedMs = performance.now()
  const page = pageOn(guests, sections.fenced, answers)
  for (const command of commands)
    await check(command, async () => {
      const isSetup = command.includes(' setup ')
      await page.type(
        command,
        ...(isSetup ? afterSetup : []),
        ...(command.includes(' drill') ? [/drill passed: the fail-over after a power loss took/] : []),
      )
      if (!isSetup) return
      await page.until('alpha# tandem status')
      await mustUseCable(guests)
    })
  page.expectAllPlayed()
  const tookS = buildS + (performance.now() - startedMs) / 1000
  await check('a client gets the page, and beta has really been switched off', async () => {
    await untilServed(guests, 3)
    must((await boots()) !== bootsBefore, 'no machine has booted again')
  })
  await check('no ssh key and no trust is left, and the password of the boards is only for root', async () => {
    for (const node of nodes) {
      const found = await sh(
        node,
        'find /root/.ssh /home/anna/.ssh -type f 2>/dev/null; stat -c %a /etc/ha.d/fence.key',
      )
      must(found === '600', `${node}: ${found}`)
    }
  })
  await check('a second "tandem setup" changes nothing', async () => {
    const look = async () =>
      `${(await traces(guests)).replace(/.*\/var\/lib\/tandem.*\n/g, '')} ${await guests.pid('alpha', 'tandemd')} ${await guests.pid('alpha', 'nginx')}`
    const before = await look()
    mustShow(await typeOnAlpha(guests, 'tandem setup beta', answers), 0, /Nothing was changed/, /if alpha dies now/)
    mustShow(await typeOnAlpha(guests, 'tandem setup beta --address 10.77.0.101', answers), 4, /type: tandem push/)
    must((await look()) === before, 'something has changed')
  })
  await losePower(guests, check)
  await check(`the ${commands.length + 1} commands have taken at most ${mostSeconds / 60} minutes`, () => {
    must(tookS <= mostSeconds, `${tookS.toFixed(0)} s`)
    return `${tookS.toFixed(0)} s`
  })
}
