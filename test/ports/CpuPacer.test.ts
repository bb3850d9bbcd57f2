/** The order in which a pacer resumes waiting work. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Flow, lateReadMillis } from "../../src/node/admission/Flow.ts"
import { Pacer, sliceMillis, StreamPace } from "../../src/ports/CpuPacer.ts"

/** Queues the work behind an exhausted time slice, and returns the names that ran in each later one. */
const timeSlicesOf = (names: ReadonlyArray<string>, steps: number): ReadonlyArray<ReadonlyArray<string>> => {
  const turns: Array<() => void> = []
  const pacer = new Pacer((resume) => turns.push(resume))
  const ran: Array<string> = []
  pacer.charge(Infinity)
  for (const name of names) {
    Effect.runFork(Effect.map(name.startsWith("bulk") ? pacer.admitBulk : pacer.admit, () => {
      ran.push(name)
      pacer.charge(steps)
    }))
  }
  const slices: Array<ReadonlyArray<string>> = []
  while (turns.length > 0) {
    turns.shift()!()
    slices.push(ran.splice(0))
  }
  return slices
}

it("A pacer resumes other work before bulk work that has waited longer", () => {
  assert.deepStrictEqual(timeSlicesOf(["bulk 1", "bulk 2", "a", "b"], 1), [["a", "b", "bulk 1", "bulk 2"]])
})

it("When other work uses up every time slice, a pacer still resumes one bulk waiter in each", () => {
  assert.deepStrictEqual(
    timeSlicesOf(["bulk 1", "bulk 2", "a", "b", "c"], Infinity),
    [["a", "bulk 1"], ["b", "bulk 2"], ["c"]]
  )
})

it("On a slow machine, a burst from many streams is read in short slices, and a single request precedes it", () => {
  const turns: Array<() => void> = []
  const started: Array<string> = []
  let now = 0
  const pacer = new Pacer((resume) => turns.push(resume), () => now)
  const send = (name: string, count: number) => {
    const pace = new StreamPace(pacer, new Flow())
    Effect.runFork(Effect.map(pace.mustWait(256) ? pace.wait(count) : Effect.void, () => {
      now += sliceMillis * count / 160
      pace.charge(count)
      started.push(name)
    }))
  }
  for (const name of "abcdefgh") send(name, 100)
  send("single", 1)
  const slices = [started.splice(0).join()]
  for (const turn of turns) {
    turn()
    slices.push(started.splice(0).join())
  }
  assert.deepStrictEqual(slices, ["a,b,c", "single,d,e,f", "g,h"])
})

it.each([[lateReadMillis - 1, [0, 0]], [lateReadMillis, [1, 0]]])(
  "After a stream has waited %d ms for a time slice, an immediate and a later ping report the backlogs %j",
  (millis, expected) => {
    const turns: Array<() => void> = []
    let now = 0
    const flow = new Flow()
    Effect.runFork(new StreamPace(new Pacer((resume) => turns.push(resume), () => now), flow).wait(1))
    now = millis
    turns.shift()!()
    assert.deepStrictEqual([flow.reportedBacklog(now), flow.reportedBacklog(now + lateReadMillis)], expected)
  }
)
