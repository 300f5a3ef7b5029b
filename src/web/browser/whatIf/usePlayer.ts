/** The clock of the time line. While it is paused, no timer runs. */
import { useLayoutEffect, useState } from 'preact/hooks'
import type { Span } from './time.ts'

export interface Player {
  readonly nowMs: number
  readonly isPlaying: boolean
  /** Simulated seconds per real second. */
  readonly speed: number
  setSpeed(speed: number): void
  /** Plays from this time on. */
  play(fromMs: number): void
  /** Goes to this time, and pauses. */
  seek(toMs: number): void
  toggle(): void
}

export const wantsLessMotion = (): boolean => matchMedia('(prefers-reduced-motion: reduce)').matches

export function usePlayer({ fromMs, toMs }: Span): Player {
  const [timeMs, setTimeMs] = useState(-Infinity)
  const [isStarted, setStarted] = useState(false)
  const [speed, setSpeed] = useState(1)
  const nowMs = Math.max(fromMs, Math.min(toMs, timeMs))
  const isPlaying = isStarted && nowMs < toMs

  useLayoutEffect(() => {
    if (!isPlaying) return
    return everyPicture(passedMs => setTimeMs(before => Math.max(fromMs, before) + passedMs * speed))
  }, [isPlaying, speed, fromMs])

  const go = (ms: number, plays: boolean): void => {
    setTimeMs(ms)
    setStarted(plays)
  }
  return {
    nowMs,
    isPlaying,
    speed,
    setSpeed,
    play: ms => go(ms, true),
    seek: ms => go(ms, false),
    toggle: () => go(nowMs < toMs ? nowMs : fromMs, !isPlaying),
  }
}

/** Calls `advance` for each picture that the browser draws, or once a second with reduced motion. Returns a function that ends it. */
function everyPicture(advance: (passedMs: number) => void): () => void {
  if (wantsLessMotion()) {
    const timer = setInterval(() => advance(1000), 1000)
    return () => clearInterval(timer)
  }
  let lastMs: number | undefined
  let request = requestAnimationFrame(function draw(atMs) {
    // A hidden tab gets no pictures. The limit lets the time line go on where the reader left it.
    advance(Math.min(250, atMs - (lastMs ?? atMs)))
    lastMs = atMs
    request = requestAnimationFrame(draw)
  })
  return () => cancelAnimationFrame(request)
}
