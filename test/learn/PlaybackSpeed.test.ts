/** The tutorial never makes the user wait long without an explanation, and grants the lock in request order. */
import { assert, describe, it } from "@effect/vitest"
import { Timeline } from "../../src/learn/ActionTimeline.ts"
import { chapters } from "../../src/learn/Chapters.ts"
import type { Chapter } from "../../src/learn/chapters/Chapter.ts"
import { blockedReason, rateOf, waitReason } from "../../src/learn/PlaybackSpeed.ts"
import { holds, isRunning, leaderOf, leadersOf, lockOf } from "../../src/learn/WorldQueries.ts"
import { Rng } from "../../src/sim/Rng.ts"

const frame = 1000 / 60

/** For each step, its real duration and its longest stretch without a notable message or a status line. */
const pacesOf = ({ initial, steps }: Chapter) => {
  let [timeline, time] = [new Timeline(initial.seed, initial.script), initial.time]
  return steps.map(({ isDone, isFromStart, showMe }) => {
    if (isFromStart === true) [timeline, time] = [new Timeline(initial.seed, initial.script), initial.time]
    for (const action of showMe(timeline.at(time))) timeline = timeline.do(time, action)
    let [elapsed, idle, longestIdle] = [0, 0, 0]
    for (let world = timeline.at(time); !isDone(world); world = timeline.at(time)) {
      assert.isBelow(elapsed, 60_000)
      const rate = rateOf(world)
      const isIdle = waitReason(world) === null && blockedReason(world) === null && rate > 0.014
      idle = isIdle ? idle + frame : 0
      longestIdle = Math.max(longestIdle, idle)
      elapsed += frame
      time = Math.ceil((time + frame * rate) * 10) / 10
    }
    return { seconds: elapsed / 1000, idleSeconds: longestIdle / 1000 }
  })
}

describe("Playback", () => {
  it("each step plays within 20 seconds, and is never idle for 3 seconds without a status line", () => {
    for (const chapter of chapters) {
      for (const [at, { idleSeconds, seconds }] of pacesOf(chapter).entries()) {
        assert.isBelow(idleSeconds, 3, `${chapter.id}, step ${at + 1}`)
        assert.isBelow(seconds, 20, `${chapter.id}, step ${at + 1}`)
      }
    }
  })

  it("the simulation shows two leaders for at least 100 ms after the first leader is partitioned", () => {
    for (let cut = 330; cut <= 480; cut += 10) {
      const timeline = new Timeline(1).do(cut, ["isolate", "node5"])
      const moments = Array.from({ length: 300 }, (_, step) => cut + 2 * step)
      const both = moments.filter((at) => leadersOf(timeline.at(at)).length === 2)
      assert.isAtLeast(2 * both.length, 100, `cut at ${cut}`)
    }
  })
})

describe("The lock", () => {
  it("the simulated lock is granted in request order while nodes are killed or frozen", () => {
    for (let seed = 1; seed <= 25; seed++) {
      const rng = new Rng(seed)
      let timeline = new Timeline(seed)
      const injectFault = () => {
        const running = timeline.at(time).nodes.filter(isRunning)
        if (running.length > 3) timeline = timeline.do(time, [rng.pick(["kill", "freeze"]), rng.pick(running).id])
      }
      let time = 400
      while (leaderOf(timeline.at(time)) === undefined) time += 50
      injectFault()
      for (const name of ["cyd", "ann", "bob"]) {
        time += rng.between(1, 60)
        timeline = timeline.do(time, ["acquire", name])
      }
      time += rng.between(0, 100)
      injectFault()
      time += 1500
      const world = timeline.at(time)
      assert.isDefined(leaderOf(world))
      const order = [...lockOf(world)!.view.holders, ...lockOf(world)!.queue].map(({ label }) => label)
      assert.deepStrictEqual([order, holds(world, "cyd")], [["cyd", "ann", "bob"], true], `seed ${seed}`)
    }
  })
})
