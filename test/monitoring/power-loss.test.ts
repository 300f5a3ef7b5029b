/** The recipe `nagios-drbd` on two virtual machines with real DRBD, ext4, Nagios and nullmailer, while the active one loses power. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type GuestName, type Lab, openLab, other } from '../lab/lab.ts'
import { sleep, until } from '../lab/pair.ts'
import { labFolder } from '../machines/folder.mjs'
import { needs } from '../needs.ts'
import { seeded } from '../seed.ts'
import { rounds } from '../size.ts'
import { failOver, forPair, installRecipe, queued, untilHealthy } from './drbd/pair.ts'
import { openRelay, type Relay } from './drbd/relay.ts'
import { type Sample, servicesWithSample, setSample } from './drbd/samples.ts'
import { checkEveryMs, objects, openServices, type Services, serviceCount } from './drbd/services.ts'

const powerLosses = rounds({ short: 0, long: 40 })
const relayFailures = rounds({ short: 0, long: 20 })
/** A sample of this age must survive a power loss. */
const safeAgeMs = 120_000
/** One further power loss without any notification comes before this many others. */
const quietEvery = 15
const quietLosses = Math.ceil(powerLosses / quietEvery)
/** One in this many power losses comes directly after the end of `told`; the others come while mails are being sent. */
const toldEvery = 4
const roundLimitMs = 600_000

/** It takes more than an hour. In the short form it runs only with `--rounds N`. */
const needed = needs(powerLosses > 0 ? undefined : 'long form', ...forPair)

/** Writes at once, so that a long run shows its progress. */
const report = (line: string): boolean => process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${line}\n`)

describe('the recipe nagios-drbd on virtual machines', needed, () => {
  let lab: Lab
  let relay: Relay
  let services: Services
  const random = seeded('power losses of Nagios')

  beforeAll(async () => {
    lab = await openLab(labFolder)
    relay = openRelay(lab)
    services = openServices(lab)
    await relay.start()
    await installRecipe(lab, objects(powerLosses + quietLosses))
  }, 900_000)
  afterAll(() => lab?.close())

  const mailsOf = (event: number) => relay.mails.filter(mail => mail.event === event)
  const missingOf = (events: readonly number[]) => events.filter(event => mailsOf(event).length === 0)
  const doubledOf = (events: readonly number[]) => events.flatMap(event => mailsOf(event).slice(1))

  function counted(events: readonly number[]): string {
    const doubled = doubledOf(events)
    const byQueue = doubled.filter(mail => relay.mails.find(({ id }) => id === mail.id) !== mail)
    const causes = doubled.length === 0 ? '' : ` (${byQueue.length} by the queue, the others by Nagios)`
    return `${events.length} events, ${missingOf(events).length} missing, ${doubled.length} doubled${causes}`
  }

  /** Waits for the mails of these events, and for repeated ones. A mail that does not come is counted by the caller. */
  async function untilDelivered(active: GuestName, events: readonly number[]): Promise<void> {
    await until('all mails', 150_000, async () => missingOf(events).length === 0).catch(() => undefined)
    await sleep(2 * checkEveryMs)
    await until('an empty mail queue', 90_000, async () => (await queued(lab, active)).length === 0, 1_000)
  }

  /** One event a second. Ends at a random moment, when notifications already follow at the same rate. No service changes twice. */
  async function causeEvents(): Promise<readonly number[]> {
    const events: number[] = []
    const leastMs = checkEveryMs + 2_000
    for (let leftMs = leastMs + random() * (serviceCount * 1_000 - leastMs); leftMs > 0; leftMs -= 1_000) {
      events.push(services.change())
      await sleep(Math.min(leftMs, 1_000))
    }
    return events
  }

  /** Ends when the mails of its events have left the queue, and the last `told` has ended. */
  async function causeEventsAndTell(active: GuestName): Promise<readonly number[]> {
    const events = await causeEvents()
    const isTelling = async () => (await lab.exec(active, ['pgrep', '-f', '/tandem/[t]old'])).code === 0
    const isDone = async () =>
      missingOf(events).length === 0 && (await queued(lab, active)).length === 0 && !(await isTelling())
    await until('the end of told', 150_000, isDone, 200)
    return events
  }

  // How many mails are doubled depends on how long told needs on the machine. So that number is reported, and has no limit.
  test(
    `${powerLosses} power losses: no mail is missing, only one whose told has not ended comes twice, and acknowledgements and downtimes stay`,
    async () => {
      const events: number[] = []
      /** The events whose mail may come twice. */
      const interrupted: number[] = []
      const lostSamples: string[] = []
      let samples: readonly Sample[] = []
      let samplesSet = 0
      let mailsAfterRounds = 0

      /** Sets a sample, runs `meanwhile`, and cuts the power. `meanwhile` returns the events that it caused. */
      async function round(name: string, meanwhile: (active: GuestName) => Promise<readonly number[]>) {
        const active = await untilHealthy(lab)
        samples = [...samples, await setSample(lab, active, samplesSet++)]
        const caused = await meanwhile(active)
        events.push(...caused)
        const lossMs = Date.now()
        await failOver(lab, active)
        const kept = await servicesWithSample(lab, other(active), lossMs)
        const due = samples.filter(({ setMs }) => lossMs - setMs >= safeAgeMs)
        const lost = due.filter(({ service }) => !kept.has(service))
        expect(due, 'samples that are old enough to be checked').not.toEqual([])
        lostSamples.push(...lost.map(({ service }) => `${service} in ${name}`))
        // A younger sample may be lost. It is then not expected in later rounds.
        samples = samples.filter(({ service }) => kept.has(service))
        await untilDelivered(other(active), caused)
        report(`${name}, ${active}: ${counted(caused)}; ${lost.length} of ${due.length} samples lost`)
        for (const { event } of doubledOf(caused))
          report(
            `  event ${event} arrived at ${mailsOf(event)
              .map(({ atMs }) => atMs - lossMs)
              .join(' and ')} ms`,
          )
        mailsAfterRounds += caused.flatMap(mailsOf).length
        return caused
      }

      /** Only `retention_update_interval` can save the sample of this round. */
      async function stayQuiet(): Promise<readonly number[]> {
        const before = relay.mails.length
        await sleep(safeAgeMs + 100)
        expect(relay.mails.slice(before), 'mails in a quiet round').toEqual([])
        return []
      }

      for (let nth = 0; nth < powerLosses; nth += 1) {
        if (nth % quietEvery === 0) await round(`quiet power loss ${nth / quietEvery + 1}`, stayQuiet)
        if (nth % toldEvery === 1) await round(`power loss ${nth + 1}, after told`, causeEventsAndTell)
        else interrupted.push(...(await round(`power loss ${nth + 1}`, causeEvents)))
      }
      report(
        `${powerLosses} power losses and ${quietLosses} quiet ones: ${counted(events)}; ${lostSamples.length} samples lost`,
      )
      expect.soft(missingOf(events), 'events without a mail').toEqual([])
      const told = events.filter(event => !interrupted.includes(event))
      expect.soft(doubledOf(told), 'mails that came again although told had ended').toEqual([])
      expect
        .soft(events.flatMap(mailsOf), 'all mails, with those that a later power loss has repeated')
        .toHaveLength(mailsAfterRounds)
      expect.soft(lostSamples, 'lost acknowledgements or downtimes').toEqual([])
    },
    (powerLosses + quietLosses) * roundLimitMs,
  )

  test(
    `${relayFailures} power losses while the relay is down: the other node sends the waiting mail`,
    async () => {
      const failed: number[] = []
      for (let nth = 1; nth <= relayFailures; nth += 1) {
        const active = await untilHealthy(lab)
        relay.stop()
        const event = services.change()
        const waiting = await until('a mail in the queue', 60_000, async () => (await queued(lab, active))[0])
        // Once the state is saved, the next Nagios does not notify again: only the queue can bring the mail.
        const isSaved = ['grep', '-qx', `plugin_output=event ${event}`, '/var/lib/nagios4/retention.dat']
        await until('the saved state', 90_000, async () => (await lab.exec(active, isSaved)).code === 0)
        await sleep(1_000)
        // In every second round the relay returns only after the other node has taken over, so nullmailer must try again.
        const isLate = nth % 2 === 0
        await failOver(lab, active, isLate ? undefined : () => relay.start())
        if (isLate) expect(await queued(lab, other(active))).toContain(waiting)
        await relay.start()
        await untilDelivered(other(active), [event])
        const senders = mailsOf(event).map(({ from }) => from)
        if (senders.join() !== other(active)) failed.push(nth)
        report(`relay down ${nth}, ${active}: the mail came from ${senders.join(' and ') || 'no node'}`)
      }
      report(`relay down: one mail from the other node in ${relayFailures - failed.length} of ${relayFailures} rounds`)
      expect(failed, 'failed rounds').toEqual([])
    },
    relayFailures * roundLimitMs,
  )
})
