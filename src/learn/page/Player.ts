/**
 * Playback: advances, pauses and rewinds the timeline.
 */
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks"
import { Timeline } from "../ActionTimeline.ts"
import type { Scenario } from "../Permalink.ts"
import { rateOf } from "../PlaybackSpeed.ts"
import type { UserAction } from "../UserActions.ts"
import type { World } from "../World.ts"

export interface Player {
  readonly timeline: Timeline
  readonly world: World
  readonly time: number
  /** The latest time that has been shown. */
  readonly end: number
  readonly isPlaying: boolean
  readonly speed: number
  readonly play: (isPlaying: boolean) => void
  /** Suspends playback without changing `isPlaying`. */
  readonly hold: (isHeld: boolean) => void
  /** Playback does not advance beyond a state that satisfies `predicate`, however much time a frame covers. */
  readonly setBreakpoint: (predicate: (world: World) => boolean) => void
  readonly setSpeed: (speed: number) => void
  readonly go: (time: number) => void
  readonly forward: () => void
  readonly back: () => void
  /** Performs the user's own actions. Playback then slows down briefly, to leave time for another click. */
  readonly do: (...actions: ReadonlyArray<UserAction>) => void
  /** Performs the actions of the "Show me" button, all at the same simulated time. */
  readonly show: (actionsFor: (world: World) => ReadonlyArray<UserAction>) => void
  readonly open: (scenario: Scenario, isPlaying: boolean) => void
}

interface Moment {
  readonly timeline: Timeline
  readonly time: number
  readonly end: number
}

/** How long playback stays slow after a click, in real time. */
const slowdownMs = 4000

export const noBreakpoint = (): boolean => false

const momentOf = ({ script, seed, time }: Scenario): Moment => ({
  timeline: new Timeline(seed, script),
  time,
  end: time
})

export const usePlayer = (first: Scenario): Player => {
  const [moment, setMoment] = useState(() => momentOf(first))
  const [isPlaying, play] = useState(false)
  const [speed, setSpeed] = useState(1)
  const [isHeld, hold] = useState(false)
  const rate = useRef(0)
  const slowMsLeft = useRef(0)
  const breakpoint = useRef<(world: World) => boolean>(noBreakpoint)
  // A layout effect, so that not even one more frame advances after a click pauses playback.
  useLayoutEffect(() => {
    if (!isPlaying || isHeld) return
    // Only frame timestamps are compared, because the first may precede the current value of `performance.now()`.
    let before: number | undefined
    let frame = 0
    const draw = (now: number) => {
      const elapsed = Math.min(100, now - (before ?? now))
      before = now
      slowMsLeft.current -= elapsed
      setMoment((last) => {
        const wanted = rateOf(last.timeline.at(last.time), slowMsLeft.current > 0)
        rate.current += (wanted - rate.current) * (wanted < rate.current ? 0.5 : 0.08)
        return at(last, last.timeline.until(last.time, last.time + elapsed * rate.current * speed, breakpoint.current))
      })
      frame = requestAnimationFrame(draw)
    }
    frame = requestAnimationFrame(draw)
    return () => cancelAnimationFrame(frame)
  }, [isPlaying, isHeld, speed])
  const moves = useMemo(() => ({
    setBreakpoint: (predicate: (world: World) => boolean) => {
      breakpoint.current = predicate
    },
    go: (time: number) => setMoment((last) => at(last, time)),
    forward: () => setMoment((last) => at(last, last.timeline.after(last.time))),
    back: () => setMoment((last) => at(last, last.timeline.before(last.time))),
    do: (...actions: ReadonlyArray<UserAction>) => {
      slowMsLeft.current = slowdownMs
      setMoment((last) => actions.reduce(withAction, last))
    },
    show: (actionsFor: (world: World) => ReadonlyArray<UserAction>) =>
      setMoment((last) => actionsFor(last.timeline.at(last.time)).reduce(withAction, last)),
    open: (scenario: Scenario, isPlaying: boolean) => {
      setMoment(momentOf(scenario))
      play(isPlaying)
    }
  }), [])
  const { end, timeline, time } = moment
  return { timeline, time, end, world: timeline.at(time), isPlaying, speed, play, hold, setSpeed, ...moves }
}

const at = (moment: Moment, time: number): Moment => ({ ...moment, time, end: Math.max(moment.end, time) })

/** Adds a user action at the current time, and discards the part of the timeline that comes after it. */
const withAction = ({ timeline, time }: Moment, action: UserAction): Moment => {
  const now = Math.ceil(time * 10) / 10
  return { timeline: timeline.do(now, action), time: now, end: now }
}
