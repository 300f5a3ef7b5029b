/** Asks a process of bin/keep-watch, which follows one folder with inotify. That file explains the requests. */
import type { ChildProcess } from 'node:child_process'
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { fixedEnvironment, ownProgram, resetNice, startProcess } from '../../system/program.ts'
import { lastLine } from '../../system/ran.ts'

/** More changes are not listed, and lead to a whole copy. That limits the memory of the daemon. */
export const mostChanges = 10_000

export type Depth = 'look' | 'some' | 'all' | 'look,open' | 'all,open' | 'sync'

/** Paths begin below the folder, and have one character for each byte. */
export interface Sighting {
  readonly files: number
  readonly folders: number
  readonly bytes: number
  /** The watcher has not seen this folder before. */
  readonly isNew?: true
  readonly lacksWatches?: true
  /**
   * Since the last request; missing if that is not known. A path stands for all that has this name or lies below it, and one that
   * is empty or ends with `/` only for the owner, mode and times of a folder.
   */
  readonly changed?: readonly string[]
  readonly refused?: { readonly why: 'missing' | 'database' | 'mount' | 'store'; readonly path: string }
  /** A database of SQLite that was written since the last request, or is being written. */
  readonly database?: string
}

export interface Watcher {
  /** The folder may have been renamed since the last call. Only one call may run at a time. */
  look(path: string, depth: Depth): Promise<Sighting>
  /** There has been an event since the last look. */
  isTouched(): boolean
  /** A later look begins anew. */
  end(): void
}

export function newWatcher(mostEntries: number, mode: 'watch' | 'once'): Watcher {
  let child: ChildProcess | undefined
  let waiting: PromiseWithResolvers<Sighting> | undefined
  let isTouched = false

  function start(): ChildProcess {
    const args = [ownProgram('keep-watch'), String(mostEntries), String(mostChanges), mode]
    const started = startProcess('perl', args, { cwd: '/', env: fixedEnvironment() })
    let said = ''
    function ended(error?: unknown): void {
      if (child !== started) return
      ;[child, isTouched] = [undefined, true]
      const why = error instanceof Error ? error.message : lastLine(said) || 'keep-watch has ended'
      waiting?.reject(new Error(`the folder cannot be read: ${why}`))
    }
    started.on('error', ended).on('close', ended)
    if (started.pid !== undefined) resetNice(started.pid)
    started.stdin?.on('error', () => {})
    started.stderr?.on('data', (text: Buffer) => {
      said = String(text)
    })
    if (started.stdout)
      createInterface({ input: started.stdout }).on('line', line => {
        if (child !== started) return
        isTouched = line === 'touched'
        // A process that is killed may leave half a line.
        const sighting = unlessThrows(() => JSON.parse(line) as Sighting)
        if (sighting) waiting?.resolve(sighting)
      })
    return started
  }

  /** An idle watcher must not keep a command from ending. */
  function hold(how: 'ref' | 'unref'): void {
    child?.[how]()
    for (const stream of child?.stdio ?? []) (stream as Socket | null)?.[how]()
  }

  return {
    look(path, depth) {
      waiting = Promise.withResolvers()
      child ??= start()
      hold('ref')
      child.stdin?.write(`${depth} ${path}\n`)
      return waiting.promise.finally(() => hold('unref'))
    },
    isTouched: () => isTouched,
    end() {
      child?.kill('SIGKILL')
      child = undefined
      waiting?.reject(new Error('the folder is no longer watched'))
    },
  }
}
