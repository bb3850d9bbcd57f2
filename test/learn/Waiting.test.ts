/** The tutorial never makes the user wait long without an explanation, and grants the lock in request order. */
import { assert, describe, it } from "@effect/vitest"
import { awaited, lacking, rateOf } from "../../src/learn/Awaited.ts"
import { chapters } from "../../src/learn/Chapters.ts"
import type { Chapter } from "../../src/learn/chapters/Chapter.ts"
import { holds, isAble, leaderOf, leadersOf, lockOf } from "../../src/learn/Seen.ts"
import { Story } from "../../src/learn/Story.ts"
import { Rng } from "../../src/sim/Rng.ts"

const frame = 1000 / 60

/** For each step, its real duration and its longest stretch without a notable message or a status line. */
const pacesOf = ({ begins, steps }: Chapter) => {
  let [story, time] = [new Story(begins.seed, begins.done), begins.time]
  return steps.map(({ isDone, isFromStart, showMe }) => {
    if (isFromStart === true) [story, time] = [new Story(begins.seed, begins.done), begins.time]
    for (const deed of showMe(story.at(time))) story = story.do(time, deed)
    let [passed, mute, longestMute] = [0, 0, 0]
    for (let world = story.at(time); !isDone(world); world = story.at(time)) {
      assert.isBelow(passed, 60_000)
      const rate = rateOf(world)
      const isMute = awaited(world) === null && lacking(world) === null && rate > 0.014
      mute = isMute ? mute + frame : 0
      longestMute = Math.max(longestMute, mute)
      passed += frame
      time = Math.ceil((time + frame * rate) * 10) / 10
    }
    return { seconds: passed / 1000, muteSeconds: longestMute / 1000 }
  })
}

describe("Playback", () => {
  it("completes each step within 20 seconds, and is never idle for 3 seconds without a status line", () => {
    for (const chapter of chapters) {
      for (const [at, { muteSeconds, seconds }] of pacesOf(chapter).entries()) {
        assert.isBelow(muteSeconds, 3, `${chapter.id}, step ${at + 1}`)
        assert.isBelow(seconds, 20, `${chapter.id}, step ${at + 1}`)
      }
    }
  })

  it("shows two leaders for at least 100 ms, whenever the first one is partitioned", () => {
    for (let cut = 330; cut <= 480; cut += 10) {
      const story = new Story(1).do(cut, ["isolate", "node5"])
      const moments = Array.from({ length: 300 }, (_, step) => cut + 2 * step)
      const both = moments.filter((at) => leadersOf(story.at(at)).length === 2)
      assert.isAtLeast(2 * both.length, 100, `cut at ${cut}`)
    }
  })
})

describe("The lock", () => {
  it("is granted in request order while nodes are killed or frozen", () => {
    for (let seed = 1; seed <= 25; seed++) {
      const rng = new Rng(seed)
      let story = new Story(seed)
      const hurt = () => {
        const able = story.at(time).nodes.filter(isAble)
        if (able.length > 3) story = story.do(time, [rng.pick(["kill", "freeze"]), rng.pick(able).id])
      }
      let time = 400
      while (leaderOf(story.at(time)) === undefined) time += 50
      hurt()
      for (const name of ["cyd", "ann", "bob"]) {
        time += rng.between(1, 60)
        story = story.do(time, ["acquire", name])
      }
      time += rng.between(0, 100)
      hurt()
      time += 1500
      const world = story.at(time)
      assert.isDefined(leaderOf(world))
      const order = [...lockOf(world)!.view.holders, ...lockOf(world)!.queue].map(({ label }) => label)
      assert.deepStrictEqual([order, holds(world, "cyd")], [["cyd", "ann", "bob"], true], `seed ${seed}`)
    }
  })
})
