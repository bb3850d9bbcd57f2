/**
 * Every step of every chapter completes, both manually and with "Show me", and each sentence of its explanation is
 * then true of the simulated cluster.
 */
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { Timeline } from "../../src/learn/ActionTimeline.ts"
import { chapters } from "../../src/learn/Chapters.ts"
import type { Chapter, Step } from "../../src/learn/chapters/Chapter.ts"
import { partition } from "../../src/learn/chapters/Partition.ts"
import { quorum } from "../../src/learn/chapters/Quorum.ts"
import { rules } from "../../src/learn/chapters/RaftRuleReferences.ts"
import { timings, type World } from "../../src/learn/World.ts"
import { Rng } from "../../src/sim/Rng.ts"
import { claims, type Trace } from "./Claims.ts"
import { clicks } from "./ManualSteps.ts"

const sentences = (text: string): ReadonlyArray<string> => text.match(/[^.!]+[.!]/g)!.map((one) => one.trim())

interface Moment {
  readonly timeline: Timeline
  readonly time: number
}

const opened = ({ initial: { script, seed, time } }: Chapter): Moment => ({
  timeline: new Timeline(seed, script),
  time
})

/** Performs a step, with "Show me" if `rng` is null, and advances until it completes. */
const take = (from: Moment, { prompt, isDone, showMe }: Step, rng: Rng | null) => {
  let { timeline, time } = from
  const worlds: Array<World> = [timeline.at(time)]
  const wait = (millis: number) => {
    for (let elapsed = 0; elapsed < millis && !isDone(worlds.at(-1)!); elapsed += 2) {
      time += 2
      worlds.push(timeline.at(time))
    }
  }
  const manualClicks = clicks[prompt]!
  // The user reads the prompt before the first click. Playback is slow after each click.
  if (rng !== null) wait(rng.between(0, 250))
  if (manualClicks.length > 0) assert.isFalse(isDone(worlds.at(-1)!), `completed before any action: ${prompt}`)
  for (const click of rng === null ? showMe(timeline.at(time)).map((action) => () => action) : manualClicks) {
    timeline = timeline.do(time, click(timeline.at(time), rng!))
    worlds.push(timeline.at(time))
    if (rng !== null) wait(rng.between(1, 40))
  }
  wait(1500)
  const now = worlds.at(-1)!
  assert.isTrue(isDone(now), `never completed: ${prompt}\n${JSON.stringify(now.events.slice(-9), null, 1)}`)
  return { trace: { worlds, now } satisfies Trace, moment: { timeline, time } }
}

const completeChapter = (chapter: Chapter, rng: Rng | null): void => {
  let moment = opened(chapter)
  for (const step of chapter.steps) {
    const taken = take(step.isFromStart === true ? opened(chapter) : moment, step, rng)
    for (const sentence of sentences(step.explanation)) {
      assert.isDefined(claims[sentence], `no claim is defined for: ${sentence}`)
      assert.isTrue(claims[sentence]!(taken.trace), `false after "${step.prompt}": ${sentence}`)
    }
    moment = taken.moment
  }
}

describe("The chapters", () => {
  it.each(chapters)("$id: every explanation is true after “Show me”", (chapter) => {
    assert.isAbove(chapter.steps.length, 2)
    completeChapter(chapter, null)
  })

  it.each(chapters)("$id: every explanation is true after following the prompts manually", (chapter) => {
    for (let seed = 1; seed <= 10; seed++) completeChapter(chapter, new Rng(seed))
    assert.isAbove(chapter.rules.length, 1)
  })

  it("a partitioned leader is still leading when its successor is elected, at any phase of its quorum check", () => {
    const [isolate, elect] = partition.steps
    const { time, timeline } = opened(partition)
    for (let delay = 0; delay < 2 * timings.quorumCheck; delay += 10) {
      take(take({ timeline, time: time + delay }, isolate!, null).moment, elect!, null)
    }
  })

  it("a waiter is queued after an outage, even if its session expires when the quorum returns", () => {
    const [killTwo, acquire, killThird, restart] = quorum.steps
    const { time, timeline } = take(take(opened(quorum), killTwo!, null).moment, acquire!, null).moment
    // The leader keeps advancing log time until its next quorum check.
    for (let delay = 0; delay < timings.quorumCheck; delay += 30) {
      const outage = take({ timeline, time: time + delay }, killThird!, null).moment
      take({ ...outage, time: outage.time + 2 * timings.sessionTtl }, restart!, null)
    }
  })

  it("the chapters cite only functions that exist in the source", () => {
    for (const { implementedBy } of Object.values(rules)) {
      const [file, name] = implementedBy.split(".")
      const source = readFileSync(join(import.meta.dirname, `../../src/${file}.ts`), "utf8")
      assert.match(source, new RegExp(`(const |^  )${name}\\b`, "m"), implementedBy)
    }
  })
})
