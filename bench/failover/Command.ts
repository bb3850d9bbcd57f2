/**
 * `npm run bench -- failover` measures how long a three-node cluster is unavailable for writes when its leader is
 * killed, frozen or partitioned, or transfers leadership. It starts its own clusters, signals only its own processes,
 * and fails if a bound is exceeded.
 */
import { Console, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { measure } from "./Failover.ts"
import * as Handover from "./Handover.ts"
import { format } from "./Report.ts"

const times = (name: string, count: number, what: string) =>
  Flag.Int(name).pipe(
    Flag.filter((count) => count >= 0, () => "a non-negative integer"),
    Flag.withDescription(`${what} (default ${count} times; 0 skips it)`),
    Flag.withDefault(count)
  )

const flags = {
  kills: times("kills", 100, "Kill the leader with SIGKILL"),
  freezes: times("freezes", 20, "Stop the leader with SIGSTOP"),
  cuts: times("cuts", 20, "Partition the leader; requires Linux, root and ip"),
  transfers: times("transfers", 20, "Transfer leadership"),
  json: Flag.Boolean("json").pipe(Flag.withDescription("Print all figures as JSON"), Flag.withDefault(false))
}

export const failover = Command.make(
  "failover",
  flags,
  ({ json, ...counts }) =>
    Effect.gen(function*() {
      const { handovers, results } = yield* measure(counts)
      const texts = [...results.map(format), ...handovers.map(Handover.format)]
      yield* Console.log(json ? JSON.stringify([...results, ...handovers], null, 2) : texts.join("\n\n\n"))
      if ([...results, ...handovers].some(({ isMet }) => !isMet)) process.exitCode = 1
    })
).pipe(Command.withDescription("Measure how long writes are unavailable after a leader failure"))
