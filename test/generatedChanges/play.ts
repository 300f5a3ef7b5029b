/** Plays a generated change on a pair as an administrator would, and judges it by what runs on the hosts. */
import type { AdviceStep } from '../../src/common/advice.ts'
import type { Status } from '../../src/protocol/status.ts'
import { isServing } from '../../src/views/groupStates.ts'
import { type Change, isAddress, type Line, type Name, nodes, resourcesIn, serviceOf, textOf } from './generate.ts'
import type { Pair } from './pair.ts'

/** The checks that a change has passed. */
export type Passed = 'new line' | 'plan' | 'taken back' | 'nothing lost' | 'explained' | 'way out'

const limitMs = 40_000

const waits = (answer: string): boolean => /(reloaded|accepted), but/.test(answer)

/** Throws if the change breaks a rule. @param longestFaultMs real daemons cannot wait for minutes. */
export async function play(pair: Pair, change: Change, longestFaultMs = Number.POSITIVE_INFINITY): Promise<Passed[]> {
  const { before, after, fault, away } = change
  pair.write(textOf(before))
  await Promise.all(nodes.map(node => pair.boot(node)))
  await until(pair, 'the first start', () => whyNotWell(pair, before))
  if (change.isMoved) {
    const to = nodes.find(node => node !== before[0]!.home)!
    await type(pair, to, `move ${before[0]!.name} --to ${to}`)
    await until(pair, 'the move', () => whyNotWell(pair, before))
  }
  if (away !== undefined && away.how !== 'dies') {
    await pair.shutDown(away.node)
    const last = nodes.find(pair.isUp)!
    if (away.how === 'unseen') {
      await until(pair, 'the hand-over', async () => whyNotAsWritten(pair, before))
      await pair.shutDown(last)
      await pair.boot(last)
    }
    await until(pair, 'the hand-over', async () => whyNotAsWritten(pair, before) ?? (await whyUntrue(pair, true)))
  }
  for (const { name } of before.filter(line => !after.some(next => isContinuedBy(line, next))))
    await type(pair, nodes.find(pair.isUp)!, `stop ${name}`)
  const holders = before.map(line => holderOf(pair, line))
  for (const node of nodes) pair.takeCalls(node)
  pair.setFault(fault)
  pair.write(textOf(after))

  const death = away?.how === 'dies' && pair.wait(away.afterMs).then(() => pair.cutPower(away.node))
  const answers = await reloadAll(pair, change)
  await death
  const passed: Passed[] = []
  if (fault === undefined) {
    // The last node cannot know what one with other lines has run last, so it may ask a person.
    const mayAsk = away?.how === 'dies' || (away?.how === 'unseen' && change.edits.includes('add group'))
    if (mayAsk && away.how === 'unseen') await pair.wait(12_000) // initdead
    await until(pair, 'the new lines', async () =>
      mayAsk && whyNotAsWritten(pair, after) ? whyUntrue(pair) : whyNotAsWritten(pair, after),
    )
    passed.push(whyNotAsWritten(pair, after) ? 'explained' : 'new line')
    if (away?.how !== 'dies') passed.push(comparePlans(pair, change, answers))
  } else {
    passed.push(...(await judgeFailure(pair, change, holders, answers)))
    await pair.wait(Math.min(change.lastsMs, longestFaultMs))
    // Nobody can know that a service is down whose status says that it runs.
    if (fault.how !== 'says-running') await until(pair, 'a true status', () => whyUntrue(pair))
    passed.push('explained')
  }

  pair.setFault(undefined)
  const lines = fault !== undefined && change.givesUp ? before : after
  pair.write(textOf(lines))
  for (const node of nodes) if (!pair.isUp(node)) await pair.boot(node)
  const hasFailed = (node: Name): boolean => answers.some(one => one.node === node && one.code !== 0)
  for (const node of change.order)
    if (lines === before || hasFailed(node)) await follow(pair, node, 'tandem reload', lines)
  await followAdvice(pair, lines)
  return [...passed, 'way out']
}

const isContinuedBy = (line: Line, next: Line): boolean =>
  next.name === line.name || next.resources.some(one => line.resources.includes(one))

async function type(pair: Pair, node: Name, words: string) {
  pair.log(`${node}# tandem ${words}`)
  const answer = await pair.type(node, words)
  pair.log(`${node}: ${answer.code} ${answer.text}`)
  return { node, ...answer }
}

type CommandAnswer = Awaited<ReturnType<typeof type>>

async function reloadAll(pair: Pair, { order, pauseMs }: Change): Promise<readonly CommandAnswer[]> {
  const answers: CommandAnswer[] = []
  for (const node of order) {
    if (!pair.isUp(node)) continue
    answers.push(await type(pair, node, 'reload'))
    await pair.wait(pauseMs)
  }
  return answers
}

/** Waits until there is nothing against it. */
export async function until(pair: Pair, what: string, whyNot: () => Promise<string | undefined>, withinMs = limitMs) {
  const untilMs = pair.nowMs() + withinMs
  for (;;) {
    const why = await whyNot()
    const [double] = pair.doubles()
    if (double !== undefined) throw new Error(`on two nodes: ${double}`)
    if (why === undefined) return
    if (pair.nowMs() > untilMs) throw new Error(`${what}: ${why}`)
    await pair.wait(250)
  }
}

// --- the world ----------------------------------------------------------------------------------------------------------

/** Whether the resources run there as a fresh start would leave them. */
function runsOn(pair: Pair, node: Name, resources: readonly string[]): boolean {
  const { services, addresses } = pair.running(node)
  const wanted = resources.filter(one => !isAddress(one)).map(serviceOf)
  const found = services.filter(({ service }) => wanted.some(one => one.service === service))
  const hasAddresses = resources.filter(isAddress).every(one => addresses.includes(one.split('/')[0]!))
  return hasAddresses && JSON.stringify(found) === JSON.stringify(wanted)
}

const holderOf = (pair: Pair, { resources }: Line): Name | undefined =>
  nodes.find(node => runsOn(pair, node, resources))

const world = (pair: Pair): string => JSON.stringify(nodes.map(node => [node, pair.running(node)]))

function whyNotAsWritten(pair: Pair, lines: readonly Line[]): string | undefined {
  const missing = lines.find(line => holderOf(pair, line) === undefined)
  if (missing !== undefined) return `${missing.name} does not run as written: ${world(pair)}`
  const count = nodes.map(pair.running).reduce((sum, one) => sum + one.services.length + one.addresses.length, 0)
  return count === resourcesIn(lines).length ? undefined : `more runs than the lines have: ${world(pair)}`
}

async function statusesOf(pair: Pair): Promise<readonly Status[] | undefined> {
  const all = await Promise.all(nodes.filter(pair.isUp).map(pair.status))
  return all.every(one => one !== undefined) ? all : undefined
}

async function whyNotWell(pair: Pair, lines: readonly Line[]): Promise<string | undefined> {
  const statuses = await statusesOf(pair)
  if (statuses === undefined) return 'no status'
  const unwell = statuses.find(({ state }) => state !== 'ok')
  return unwell ? `${unwell.node} says ${unwell.headline}` : whyNotAsWritten(pair, lines)
}

/** A group that is said to run must run with the line that is shown. For any other, some node must say why it does not. */
async function whyUntrue(pair: Pair, mustRun = false): Promise<string | undefined> {
  const statuses = await statusesOf(pair)
  if (statuses === undefined) return 'no status'
  for (const { node, groups } of statuses)
    for (const group of groups) {
      const { name, on, line, state } = group
      if (on.some(one => !pair.isUp(one as Name)) && state !== 'blocked') return `${node} says that ${name} is on ${on}`
      if (isServing(group) && on.includes(node) && !runsOn(pair, node as Name, line))
        return `${node} says that ${name} runs there: ${world(pair)}`
      const isExplained = statuses.some(one => one.groups.some(other => other.name === name && other.why))
      if (!isServing(group) && (mustRun || !isExplained)) return `${node} says only that ${name} is ${state}`
    }
  return undefined
}

// --- plan and action ----------------------------------------------------------------------------------------------------

function comparePlans(pair: Pair, { edits }: Change, answers: readonly CommandAnswer[]): Passed {
  for (const { node, code, text } of answers) {
    if (code !== 0) throw new Error(`the reload on ${node} has failed: ${text}`)
    // A reload may wait for the other one only if a resource can have gone from one node to the other.
    if (waits(text) && !edits.includes('move') && edits.length === 1) throw new Error(text)
    const plans = text.split('\n').filter(line => /; clients /.test(line))
    const named = (verb: string): readonly string[] =>
      plans.flatMap(line => new RegExp(`${verb} (.*?)(, then|;)`).exec(line)?.[1]?.match(/(?<![\w.])s\d+/g) ?? [])
    const planned = ['stop', 'start'].flatMap(verb => named(verb).map(service => `${verb} ${service}`))
    const done = pair.takeCalls(node)
    if (planned.toSorted().join() !== done.toSorted().join())
      throw new Error(`the plan of ${node} was "${planned}", but it did "${done}"`)
  }
  return 'plan'
}

/** One group that ran has got a resource whose start fails on its node. */
async function judgeFailure(
  pair: Pair,
  { before, after, edits, fault, away }: Change,
  holders: readonly (Name | undefined)[],
  answers: readonly CommandAnswer[],
): Promise<readonly Passed[]> {
  const isFaulty = (one: string): boolean => serviceOf(one).service === fault!.service
  const next = after.find(({ resources }) => resources.some(isFaulty))
  const at = before.findIndex(({ name }) => name === next?.name)
  const holder = holders[at]
  const isNew = !resourcesIn(before).some(isFaulty) && fault!.how.startsWith('start-')
  if (!isNew || edits.length > 1 || holder === undefined || !fault!.on.includes(holder)) return []
  if (away?.how === 'dies' && away.node === holder) return []
  const { resources } = before[at]!
  await until(pair, 'the way back', async () => {
    const isBack = pair.running(holder).services.every(({ service }) => service !== fault!.service)
    const status = await pair.status(holder)
    const isShown = status?.groups.find(({ name }) => name === next!.name)?.line.join() === resources.join()
    return isBack && isShown && runsOn(pair, holder, resources) ? undefined : world(pair)
  })
  const { code, text } = answers.find(({ node }) => node === holder)!
  if (code === 0 && !waits(text)) throw new Error(`the reload has succeeded: ${text}`)
  if (text.includes('does not run here again yet') && away?.how !== 'dies') throw new Error(text)
  if (edits[0] !== 'append') return ['taken back']
  const others = pair.takeCalls(holder).filter(call => !call.endsWith(` ${fault!.service}`))
  if (others.length > 0 && away?.how !== 'dies') throw new Error(`clients have lost something: ${others}`)
  return ['taken back', 'nothing lost']
}

// --- the way out --------------------------------------------------------------------------------------------------------

const commandsIn = (text: string): readonly string[] => text.match(/(?<=: |type ")tandem [a-z][^;,"\n]*/g) ?? []

/** Types an advised command, and what it advises in turn. */
async function follow(pair: Pair, node: Name, command: string, lines: readonly Line[], depth = 0): Promise<void> {
  const words = command.replace(/^tandem /, '').replace('WHY', 'test')
  if (/^(status|check|explain)/.test(words)) return
  if (words === 'push') {
    for (const one of nodes) await follow(pair, one, 'tandem reload', lines, depth)
    return
  }
  const { code, text } = await type(pair, node, words)
  if (text.includes('try again') && depth < 3) return follow(pair, node, command, lines, depth + 1)
  const [first] = code === 0 || depth > 2 ? [] : commandsIn(text)
  if (first === undefined || first === command) return
  if (first.includes('--assume-stopped'))
    for (const { service } of pair.running(node).services)
      if (!resourcesIn(lines).some(one => serviceOf(one).service === service)) pair.stopByHand(node, service)
  await follow(pair, node, first, lines, depth + 1)
  if (text.includes('type first')) await follow(pair, node, command, lines, depth + 1)
}

function adviceIn({ groups, problems }: Status): readonly (AdviceStep & { readonly line?: readonly string[] })[] {
  return [
    ...groups.flatMap(({ commands, why = '', line }) =>
      (commands ?? commandsIn(why).map(command => ({ text: why, command }))).map(step => ({ ...step, line })),
    ),
    ...problems.flatMap(({ commands }) => commands ?? []),
  ].filter(({ command }) => command?.startsWith('tandem '))
}

/** An administrator who reads the status, and types the first thing that it advises. */
async function followAdvice(pair: Pair, lines: readonly Line[]): Promise<void> {
  const isWell = (withinMs: number): Promise<boolean> =>
    until(pair, 'the way out', () => whyNotWell(pair, lines), withinMs).then(
      () => true,
      () => false,
    )
  // A monitor may still find what the fault has left behind.
  const staysWell = async (): Promise<boolean> =>
    (await isWell(3_000)) && (await pair.wait(3_500).then(() => isWell(0)))
  for (let round = 0; round < 10; round++) {
    if (await staysWell()) return
    for (const node of nodes) {
      const status = await pair.status(node)
      const steps = status ? adviceIn(status) : []
      const step = steps[round % steps.length]
      if (step === undefined) continue
      const on = nodes.find(one => one === step.on) ?? node
      if (/make sure that .* is stopped/.test(step.text))
        for (const one of step.line ?? []) if (!isAddress(one)) pair.stopByHand(on, serviceOf(one).service)
      await follow(pair, on, step.command!, lines)
    }
  }
  await until(pair, 'the way out', () => whyNotWell(pair, lines))
}
