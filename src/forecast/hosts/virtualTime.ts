/** A clock that jumps from one planned event to the next. */
export class VirtualTime {
  nowMs = 0
  protected readonly queue = new EventQueue()

  at(atMs: number, run: () => void): void {
    this.queue.add(Math.max(atMs, this.nowMs), run)
  }

  after(delayMs: number, run: () => void): void {
    this.queue.add(this.nowMs + delayMs, run)
  }

  /** Advances the time to `untilMs` and runs all events that are due. */
  run(untilMs: number): void {
    for (;;) {
      const { next } = this.queue
      if (next === undefined || next.atMs > untilMs) break
      this.queue.take()
      this.nowMs = next.atMs
      next.run()
    }
    this.nowMs = untilMs
  }
}

interface TimedEvent {
  readonly atMs: number
  readonly order: number
  readonly run: () => void
}

const before = (a: TimedEvent, b: TimedEvent): boolean => a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)

/** A priority queue of events, ordered by time. Events with the same time keep the order in which they were added. */
export class EventQueue {
  private readonly heap: TimedEvent[] = []
  private order = 0

  get next(): TimedEvent | undefined {
    return this.heap[0]
  }

  add(atMs: number, run: () => void): void {
    const { heap } = this
    const event = { atMs, order: this.order++, run }
    let at = heap.length
    heap.push(event)
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (!before(event, heap[parent]!)) break
      heap[at] = heap[parent]!
      at = parent
    }
    heap[at] = event
  }

  /** Removes and returns the next event. */
  take(): TimedEvent {
    const { heap } = this
    const first = heap[0]!
    const last = heap.pop()!
    if (heap.length === 0) return first
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++
      if (!before(heap[child]!, last)) break
      heap[at] = heap[child]!
      at = child
    }
    heap[at] = last
    return first
  }
}
