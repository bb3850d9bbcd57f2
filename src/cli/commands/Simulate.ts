/**
 * `holdfast simulate`: simulates a cluster with clients and faults in this process, much faster than real time. The
 * seed determines the entire run. The command needs no cluster, opens no ports and writes no files.
 */
import { Console, Effect, Option, Schema } from "effect"
import { Command, Flag } from "effect/cli"
import { show, type Shown } from "../../sim/DemoRun.ts"
import { UsageError } from "../CommandErrors.ts"
import { styleFor } from "../output/Style.ts"

const flags = {
  seed: Flag.Int("seed").pipe(
    Flag.withDescription("Random seed; the same seed reproduces a run (default: a new seed each time)"),
    Flag.optional
  ),
  nodes: Flag.Int("nodes").pipe(Flag.withDescription("Number of nodes, 3 to 7 (default 5)"), Flag.withDefault(5)),
  hours: Flag.Finite("hours").pipe(
    Flag.withDescription("Simulated hours, at most 24; fractions are allowed (default 1)"),
    Flag.withDefault(1)
  )
}

export const simulate = Command.make(
  "simulate",
  flags,
  Effect.fnUntraced(function*({ hours, nodes, seed }) {
    if (nodes < 3 || nodes > 7) return yield* new UsageError({ message: "--nodes must be 3 to 7" })
    if (!(hours > 0 && hours <= 24)) {
      return yield* new UsageError({ message: "--hours must be more than 0 and at most 24" })
    }
    const chosen = Option.getOrElse(seed, () => 1 + Math.floor(Math.random() * 1_000_000))
    if (chosen < 0 || chosen >= 2 ** 32) return yield* new UsageError({ message: "--seed must be 0 to 4294967295" })
    const commandLine = `holdfast simulate --seed ${chosen} --nodes ${nodes} --hours ${hours}`
    const style = styleFor(process.stdout)
    yield* Console.log(`${nodes} nodes and 4 clients for ${hours} h, seed ${chosen}`)
    const began = performance.now()
    const shown = yield* Effect.sync(() =>
      show({ seed: chosen, nodes, hours }, style, (line) => process.stdout.write(`${line}\n`))
    )
    yield* report(shown, commandLine, performance.now() - began)
  })
).pipe(Command.withDescription("Simulate a cluster with failures and check its invariants"))

const report = (
  { broken, lines }: Shown,
  commandLine: string,
  millis: number
): Effect.Effect<void, InvariantViolated> => {
  if (broken !== null) {
    return Effect.fail(
      new InvariantViolated({
        message: `invariant violated: ${broken}\nThis is a bug in Holdfast. To reproduce it: ${commandLine}`
      })
    )
  }
  const took = `No invariant was violated. The run took ${
    (millis / 1000).toFixed(1)
  } s. To reproduce it: ${commandLine}`
  return Console.log(["", ...lines, took].join("\n"))
}

/** The simulation found a bug in Holdfast. The message says how to reproduce it. */
class InvariantViolated
  extends Schema.TaggedError<InvariantViolated>()("InvariantViolated", { message: Schema.String })
{}
