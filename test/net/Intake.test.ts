/** Tests how the connections of a port share the time for reading. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Intake, roundMillis } from "../../src/net/Intake.ts"

it("a burst from many connections is read in short rounds, and a single request precedes it", () => {
  const rounds: Array<() => void> = []
  const started: Array<string> = []
  let now = 0
  const intake = new Intake((round) => rounds.push(round), () => now)
  const send = (name: string, count: number) => {
    const pace = intake.connect()
    Effect.runFork(Effect.map(pace.mustWait(256) ? pace.wait(count) : Effect.void, () => {
      pace.charge(count)
      now += roundMillis * count / 200
      started.push(name)
    }))
  }
  for (const name of "abcdefgh") send(name, 100)
  send("single", 1)
  const byRound = [started.splice(0).join()]
  for (const round of rounds) {
    round()
    byRound.push(started.splice(0).join())
  }
  assert.deepStrictEqual(byRound.filter((names) => names !== ""), ["a,b,c", "single,d,e,f", "g,h"])
})
