/** Follows "Your first pair" of the README on two fresh machines. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { must } from '../debSystem.mjs'
import { root } from '../steps.mjs'
import { loginAnswers, mustShow, nodes, passwords, traces, typeOnAlpha } from './machines.mjs'

const mostCommands = 5
const mostSeconds = 600

/** The first indented line after each numbered step. */
export function commandsOfReadme() {
  const [, section = ''] = /^## Your first pair\n(.*?)^## /ms.exec(readFileSync(join(root, 'README.md'), 'utf8')) ?? []
  const steps = section.split(/^\*\*\d+\. /m).slice(1)
  const blocks = steps.map(step => /^(?: {4}.*\n)+/m.exec(step)?.[0] ?? '')
  const commands = blocks.flatMap(block => block.trim().split(/\n */))
  must(commands.length <= mostCommands, `the README has ${commands.length} commands`)
  return commands
}

const answers = [
  [/Continue\? \[Y\/n\]|Go on\?/, 'y'],
  ...loginAnswers,
  [/^Service address/, '10.77.0.100'],
  [/^Services/, 'nginx'],
  [/^Ping node \[10\.77\.0\.254\]/, ''],
  [/^Power switch of alpha/, '10.77.0.201'],
  [/^Power switch of beta/, '10.77.0.202'],
  [/^User on the management boards/, 'ha'],
  [/^Password of the power switches/, passwords.board],
]

/** `commands` are those after the build, which has taken `buildS` on this host. */
export async function firstHour(guests, { check, commands, buildS }) {
  const { sh, run, program, control, until } = guests
  const page = `fetch('http://10.77.0.100/').then(r => r.text()).then(console.log, console.log)`
  const isServed = () => /Welcome to nginx/.test(run(program, ['net', process.execPath, '-e', page]))
  const boots = async () => (await control({ command: 'status' })).nodes.map(node => node.boots).join()
  const bootsBefore = await boots()
  const startedMs = performance.now()
  for (const command of commands)
    await check(command, async () => {
      const typed = await typeOnAlpha(guests, command, answers)
      mustShow(
        typed,
        0,
        ...(command.includes(' setup ') ? [/all well/, /if alpha dies now: web starts on beta/] : []),
        ...(command.includes(' drill') ? [/drill passed: the fail-over after a power loss took/] : []),
      )
    })
  const tookS = buildS + (performance.now() - startedMs) / 1000
  await check('a client gets the page, and beta has really been switched off', async () => {
    must(isServed(), 'no page')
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
  await check('alpha loses its power, and beta serves the page', async () => {
    await control({ command: 'crash', node: 'alpha' })
    await until('the service on beta', guests.runsOn('beta'), 120)
    must(isServed(), 'no page')
  })
  await check(`the ${commands.length + 1} commands have taken at most ${mostSeconds / 60} minutes`, () => {
    must(tookS <= mostSeconds, `${tookS.toFixed(0)} s`)
    return `${tookS.toFixed(0)} s`
  })
}
