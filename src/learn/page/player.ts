/**
 * Playback: advances, pauses and rewinds the timeline.
 */
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks"
import { rateOf } from "../Awaited.ts"
import type { Deed } from "../Deeds.ts"
import type { Situation } from "../Link.ts"
import { Story } from "../Story.ts"
import type { World } from "../World.ts"

export interface Player {
  readonly story: Story
  readonly world: World
  readonly time: number
  /** The latest time that has been shown. */
  readonly end: number
  readonly isPlaying: boolean
  readonly speed: number
  readonly play: (isPlaying: boolean) => void
  /** Suspends playback without changing `isPlaying`. */
  readonly hold: (isHeld: boolean) => void
  readonly setSpeed: (speed: number) => void
  readonly go: (time: number) => void
  readonly forward: () => void
  readonly back: () => void
  /** Performs the user's own actions. Playback then slows down briefly, to leave time for another click. */
  readonly do: (...deeds: ReadonlyArray<Deed>) => void
  /** Performs the actions of "Show me", all at the same instant. */
  readonly show: (deedsFor: (world: World) => ReadonlyArray<Deed>) => void
  readonly open: (situation: Situation, isPlaying: boolean) => void
}

interface Moment {
  readonly story: Story
  readonly time: number
  readonly end: number
}

/** How long playback stays slow after a click, in real time. */
const calmMillis = 4000

const momentOf = ({ done, seed, time }: Situation): Moment => ({ story: new Story(seed, done), time, end: time })

export const usePlayer = (first: Situation): Player => {
  const [moment, setMoment] = useState(() => momentOf(first))
  const [isPlaying, play] = useState(false)
  const [speed, setSpeed] = useState(1)
  const [isHeld, hold] = useState(false)
  const rate = useRef(0)
  const calmLeft = useRef(0)
  // A layout effect, so that not even one more frame advances after a click pauses playback.
  useLayoutEffect(() => {
    if (!isPlaying || isHeld) return
    let before = performance.now()
    let frame = 0
    const draw = (now: number) => {
      const passed = Math.min(100, now - before)
      before = now
      calmLeft.current -= passed
      setMoment((last) => {
        const wanted = rateOf(last.story.at(last.time), calmLeft.current > 0)
        rate.current += (wanted - rate.current) * (wanted < rate.current ? 0.5 : 0.08)
        return at(last, last.time + passed * rate.current * speed)
      })
      frame = requestAnimationFrame(draw)
    }
    frame = requestAnimationFrame(draw)
    return () => cancelAnimationFrame(frame)
  }, [isPlaying, isHeld, speed])
  const moves = useMemo(() => ({
    go: (time: number) => setMoment((last) => at(last, time)),
    forward: () => setMoment((last) => at(last, last.story.after(last.time))),
    back: () => setMoment((last) => at(last, last.story.before(last.time))),
    do: (...deeds: ReadonlyArray<Deed>) => {
      calmLeft.current = calmMillis
      setMoment((last) => deeds.reduce(doing, last))
    },
    show: (deedsFor: (world: World) => ReadonlyArray<Deed>) =>
      setMoment((last) => deedsFor(last.story.at(last.time)).reduce(doing, last)),
    open: (situation: Situation, isPlaying: boolean) => {
      setMoment(momentOf(situation))
      play(isPlaying)
    }
  }), [])
  const { end, story, time } = moment
  return { story, time, end, world: story.at(time), isPlaying, speed, play, hold, setSpeed, ...moves }
}

const at = (moment: Moment, time: number): Moment => ({ ...moment, time, end: Math.max(moment.end, time) })

/** The new action changes the future, so everything after this time is discarded. */
const doing = ({ story, time }: Moment, deed: Deed): Moment => {
  const now = Math.ceil(time * 10) / 10
  return { story: story.do(now, deed), time: now, end: now }
}
