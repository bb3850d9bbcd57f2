/**
 * Every step of every chapter completes, both manually and with "Show me", and each sentence of its explanation is
 * then true of the simulated cluster.
 */
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { chapters } from "../../src/learn/Chapters.ts"
import type { Chapter, Step } from "../../src/learn/chapters/Chapter.ts"
import { rules } from "../../src/learn/chapters/Rules.ts"
import { Story } from "../../src/learn/Story.ts"
import type { World } from "../../src/learn/World.ts"
import { Rng } from "../../src/sim/Rng.ts"
import { clicks } from "./ByHand.ts"
import { claims, type Course } from "./Claims.ts"

const sentences = (text: string): ReadonlyArray<string> => text.match(/[^.!]+[.!]/g)!.map((one) => one.trim())

interface Moment {
  readonly story: Story
  readonly time: number
}

const opened = ({ begins: { done, seed, time } }: Chapter): Moment => ({ story: new Story(seed, done), time })

/** Performs a step, with "Show me" if `rng` is null, and advances until it completes. */
const take = (from: Moment, { ask, isDone, showMe }: Step, rng: Rng | null) => {
  let { story, time } = from
  const worlds: Array<World> = [story.at(time)]
  const wait = (millis: number) => {
    for (let passed = 0; passed < millis && !isDone(worlds.at(-1)!); passed += 2) {
      time += 2
      worlds.push(story.at(time))
    }
  }
  const byHand = clicks[ask]!
  // The user reads the prompt before the first click. Playback is slow after each click.
  if (rng !== null) wait(rng.between(0, 250))
  if (byHand.length > 0) assert.isFalse(isDone(worlds.at(-1)!), `completed before any action: ${ask}`)
  for (const click of rng === null ? showMe(story.at(time)).map((deed) => () => deed) : byHand) {
    story = story.do(time, click(story.at(time), rng!))
    worlds.push(story.at(time))
    if (rng !== null) wait(rng.between(1, 40))
  }
  wait(1500)
  const now = worlds.at(-1)!
  assert.isTrue(isDone(now), `never completed: ${ask}\n${JSON.stringify(now.news.slice(-9), null, 1)}`)
  return { course: { worlds, now } satisfies Course, moment: { story, time } }
}

const goThrough = (chapter: Chapter, rng: Rng | null): void => {
  let moment = opened(chapter)
  for (const step of chapter.steps) {
    const taken = take(step.isFromStart === true ? opened(chapter) : moment, step, rng)
    for (const sentence of sentences(step.seen)) {
      assert.isDefined(claims[sentence], `no claim is defined for: ${sentence}`)
      assert.isTrue(claims[sentence]!(taken.course), `false after "${step.ask}": ${sentence}`)
    }
    moment = taken.moment
  }
}

describe("The chapters", () => {
  it.each(chapters)("$id: every explanation is true after “Show me”", (chapter) => {
    assert.isAbove(chapter.steps.length, 2)
    goThrough(chapter, null)
  })

  it.each(chapters)("$id: every explanation is true after following the prompts manually", (chapter) => {
    for (let seed = 1; seed <= 10; seed++) goThrough(chapter, new Rng(seed))
    assert.isAbove(chapter.rules.length, 1)
  })

  it("cite only functions that exist in the source", () => {
    for (const { keptBy } of Object.values(rules)) {
      const [file, name] = keptBy.split(".")
      const source = readFileSync(join(import.meta.dirname, `../../src/${file}.ts`), "utf8")
      assert.match(source, new RegExp(`(const |^  )${name}\\b`, "m"), keptBy)
    }
  })
})
