/** bin/told, started by a real Nagios that runs as the user nagios from a folder of its own. */
import { spawn, spawnSync } from 'node:child_process'
import { appendFileSync, chmodSync, copyFileSync, existsSync, mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { childrenOf, processesWith, statOf } from '../hosts/processes.ts'
import { patienceMs, peek, run, signal, sleep, until } from '../hosts/shell.ts'
import { ended } from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { contact, define, quickChecks } from './events.ts'
import { debianConfig, forNagios, makeFolders, toldProgram } from './nagiosPair.ts'

/** Files for a Nagios with passive services. A mail takes as many seconds as the output of its service says. */
async function prepare(services: number): Promise<string> {
  const top = mkdtempSync(join(tmpdir(), 'tandem-told-'))
  onTestFinished(() => rm(top, { recursive: true, maxRetries: 5 })) // a killed Nagios may still complete a write
  chmodSync(top, 0o755)
  copyFileSync(toldProgram, join(top, 'told'))
  const line = `sleep $SERVICEOUTPUT$ && echo $SERVICEDESC$ >>${top}/var/sent && ${top}/told 2>>${top}/var/errors`
  const passive = { max_check_attempts: 1, contacts: 'admin', active_checks_enabled: 0, notification_interval: 0 }
  const objects = [
    contact,
    ...['host', 'service'].map(kind =>
      define('command', { command_name: `notify-${kind}-by-email`, command_line: line }),
    ),
    define('command', { command_name: 'true', command_line: '/bin/true' }),
    define('host', { host_name: 'server', ...passive }),
    ...Array.from({ length: services }, (_, at) =>
      define('service', { host_name: 'server', service_description: `s${at}`, check_command: 'true', ...passive }),
    ),
  ]
  const config = `${debianConfig(top, ['objects.cfg'])}${quickChecks}query_socket=${top}/var/rw/nagios.qh\n`
  await makeFolders(top, { 'nagios.cfg': config, 'objects.cfg': objects.join('') })
  return top
}

async function startNagios(services: number) {
  const top = await prepare(services)
  // A shell is process 1, because --kill-child no longer works on a process that has changed its user, as Nagios does.
  const init = ['sh', '-c', `/usr/sbin/nagios4 ${top}/etc/nagios.cfg & wait`]
  const words = ['--pid', '--fork', '--mount-proc', '--kill-child', ...init]
  const child = spawn('unshare', words, { stdio: 'ignore' })
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await ended(child)
    await until('the end of Nagios', patienceMs, () => processesWith(top).length === 0)
  })
  await until('the command pipe', 120_000, () => existsSync(`${top}/var/rw/nagios.cmd`))
  const read = (name: string): string => peek(`${top}/var/${name}`) ?? ''
  return {
    top,
    read,
    /** Sends a signal to the main process. */
    signal: (name: NodeJS.Signals): void => signal(childrenOf(childrenOf(child.pid!)[0]!)[0]!, name),
    fail(service: number, mailS: number): void {
      const result = `PROCESS_SERVICE_CHECK_RESULT;server;s${service};2;${mailS}`
      appendFileSync(`${top}/var/rw/nagios.cmd`, `[${Math.floor(Date.now() / 1_000)}] ${result}\n`)
    },
    /** How many services the saved state knows as notified. */
    saved: (): number => read('retention.dat').match(/^current_notification_number=1$/gm)?.length ?? 0,
  }
}

describe('told', needs(...forNagios), () => {
  test('finds the Nagios that started it, and saves only when no other mail is still being sent', async () => {
    const nagios = await startNagios(2)
    nagios.fail(0, 0.6)
    nagios.fail(1, 0.2)
    await until('a saved state', patienceMs, () => nagios.saved() > 0)
    expect([nagios.saved(), nagios.read('sent'), nagios.read('errors')]).toEqual([2, 's1\ns0\n', ''])
  })

  test('takes a save back if a mail has begun just before it', async () => {
    const nagios = await startNagios(3)
    nagios.fail(2, 0)
    await until('a first saved state', patienceMs, () => nagios.saved() === 1 && sleepingTold(nagios.top).length === 0)
    nagios.fail(0, 1)
    await until('the first mail', patienceMs, () => nagios.read('nagios.log').includes('ALERT: server;s0;'))
    nagios.signal('SIGSTOP')
    nagios.fail(1, 4)
    // told keeps the previous state, writes its command behind the result that causes the second mail, and only then sleeps.
    const has = (name: string): boolean => existsSync(`${nagios.top}/var/retention.dat.told-${name}`)
    await until('the command of told', patienceMs, () => has('previous') && sleepingTold(nagios.top).length === 1)
    nagios.signal('SIGCONT')
    await until('the save', patienceMs, () => nagios.read('nagios.log').match(/SAVE_STATE/g)?.length === 2)
    await until('the return of the previous state', patienceMs, () => has('new') && !has('previous'))
    expect(nagios.saved()).toBe(1)
    await until('a newer state', patienceMs, () => nagios.saved() > 1)
    expect(nagios.read('sent'), 'the mails that were sent before it').toBe('s2\ns0\ns1\n')
    await until('the last save', patienceMs, () => nagios.saved() === 3)
    expect([nagios.read('sent'), nagios.read('errors')]).toEqual(['s2\ns0\ns1\n', ''])
  })

  test('does not block, fail or create a file if no Nagios reads the pipe', async () => {
    const top = await prepare(1)
    const pipe = `${top}/var/rw/nagios.cmd`
    const told = () => spawnSync(toldProgram, [`${top}/etc/nagios.cfg`], { encoding: 'utf8', timeout: 10_000 })
    const refusal = { status: 0, stderr: expect.stringContaining(`the core does not read ${pipe}`) }
    expect(told()).toMatchObject(refusal)
    expect(existsSync(pipe)).toBe(false)
    await run(['mkfifo', pipe])
    expect(told()).toMatchObject(refusal)
  })

  test('10 000 services, 1 000 notifications in 10 s: Nagios answers within 2 s, and at most 2 told are at work', {
    ...needs('long form'),
    timeout: 300_000,
  }, async () => {
    const nagios = await startNagios(10_000)
    let [slowestMs, mostAtWork, isOver] = [0, 0, false]
    const watching = (async () => {
      for (let before: readonly number[] = []; !isOver; await sleep(200)) {
        slowestMs = Math.max(slowestMs, await echoMs(`${nagios.top}/var/rw/nagios.qh`))
        const now = sleepingTold(nagios.top)
        mostAtWork = Math.max(mostAtWork, now.filter(pid => before.includes(pid)).length)
        before = now
      }
    })()
    for (let service = 0; service < 1_000; service++) {
      nagios.fail(service, 0)
      if (service % 10 === 9) await sleep(100)
    }
    await until('all notifications in the saved state', 120_000, () => nagios.saved() === 1_000, 1_000)
    await until('the end of all told', 60_000, () => sleepingTold(nagios.top).length === 0, 200)
    isOver = true
    await watching
    const saves = nagios.read('nagios.log').match(/SAVE_STATE/g)?.length
    console.log(`1 000 notifications: ${saves} saves, slowest answer ${slowestMs} ms, at most ${mostAtWork} told`)
    expect(new Set(nagios.read('sent').trim().split('\n')).size).toBe(1_000)
    expect(nagios.read('errors')).toBe('')
    expect(slowestMs).toBeLessThan(2_000)
    expect([1, 2]).toContain(mostAtWork)
  })
})

/** The told processes that wait for something. The others are about to end. */
const sleepingTold = (top: string): number[] =>
  processesWith(top).filter(pid => statOf(pid)?.name === 'told' && statOf(pid)?.state === 'S')

function echoMs(path: string): Promise<number> {
  const beganMs = performance.now()
  return new Promise((resolve, reject) => {
    const socket = connect(path, () => socket.write('@echo hello\0'))
    socket.once('error', reject).once('data', () => {
      socket.destroy()
      resolve(Math.round(performance.now() - beganMs))
    })
  })
}
