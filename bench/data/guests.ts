/** A service on DRBD, on two virtual machines. The players take turns on the same guests, disks and service. */
import { nowMs } from '../../test/lab/client.ts'
import { keepDisks, makeDrbdDisk, restoreDisks } from '../../test/lab/disks.ts'
import { type GuestName, guests, hasNine, type Lab, openLab, other } from '../../test/lab/lab.ts'
import { sleep, until } from '../../test/lab/pair.ts'
import { maskUnneeded } from '../../test/lab/protection.ts'
import { drbdOfSetup } from '../../test/lab/setupFiles.ts'
import { labFolder } from '../../test/machines/folder.mjs'
import type { Manager } from './manager.ts'
import { startPacemaker } from './pacemaker.ts'
import type { DataFault, DataPair, Round } from './pair.ts'
import type { Service } from './services.ts'
import { startTandem } from './tandem.ts'

const limitMs = 180_000

async function boot(lab: Lab, guest: GuestName): Promise<void> {
  if (await lab.isOff(guest)) await lab.control('start', guest)
}

async function measure(lab: Lab, manager: Manager, service: Service, fault: DataFault): Promise<Round> {
  await Promise.all(guests.map(guest => boot(lab, guest)))
  const active = await until('a pair that is ready for a fault', limitMs, manager.wellOn, 1_000)
  const victim = fault === 'partner' ? other(active) : active
  const writer = service.startWriter(lab)
  const untilConfirmed = (sinceMs: number): Promise<number> =>
    until('a confirmed write', limitMs, async () => writer.firstAfter(sinceMs), 100)
  try {
    await untilConfirmed(nowMs())
    await sleep(1_000 + 1_000 * Math.random())
    const [faultAtMs, beganMs] = [Date.now(), nowMs()]
    await (fault === 'freeze' ? lab.control('freeze', victim) : lab.switchOff(victim))
    const confirmedAtMs = faultAtMs + (await untilConfirmed(nowMs())) - beganMs
    writer.stop()
    await service.check(lab, other(victim), [...writer.acknowledged.keys()])
    await sleep(1_000) // for the log
    await lab.switchOff(victim)
    return { faultAtMs, confirmedAtMs, marks: await manager.marks(other(victim)) }
  } finally {
    writer.stop()
  }
}

async function prepare(lab: Lab, service: Service): Promise<void> {
  await Promise.all(
    guests.map(async guest => {
      for (const [path, text] of Object.entries(service.files)) await lab.write(guest, path, text, '755')
      await lab.sh(guest, maskUnneeded)
    }),
  )
  await makeDrbdDisk(lab, drbdOfSetup(await hasNine(lab)), service.fill)
  await Promise.all(guests.map(lab.switchOff))
  keepDisks(lab)
  await lab.startBoards(() => {})
}

export async function openGuests(service: Service): Promise<DataPair> {
  const lab = await openLab(labFolder, { disk: service.disk, memoryMb: 1_024 })
  await prepare(lab, service).catch((error: unknown) => {
    lab.close()
    throw error
  })
  let endWitness: Manager['endWitness']
  return {
    async handTo(player, guards) {
      endWitness?.()
      await Promise.all(guests.map(lab.switchOff))
      restoreDisks(lab)
      await Promise.all(guests.map(guest => boot(lab, guest)))
      for (const guest of guests) lab.untilReady(guest)
      const manager = await ('tree' in player ? startTandem(lab, player, guards) : startPacemaker(lab, player, guards))
      endWitness = manager.endWitness
      const diagnosis = `(${manager.diagnosis}; dmesg | tail -n 20) 2>&1`
      return fault =>
        measure(lab, manager, service, fault).catch(async (error: unknown) => {
          for (const guest of guests)
            console.error(`--- ${guest}\n${await lab.sh(guest, diagnosis, 20_000).catch(String)}`)
          throw error
        })
    },
    close: lab.close,
  }
}
