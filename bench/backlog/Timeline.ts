/**
 * Samples a trial once per second, and can print each sample.
 */
import { Console, Effect } from "effect"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import { distribution } from "../../test/support/Distribution.ts"
import type { Generator } from "./Generator.ts"
import type { System } from "./Systems.ts"
import type { Sample } from "./Verdict.ts"

const latenciesOf = ({ totals }: Generator, from: number) =>
  distribution(totals.grants.slice(from).map(([, millis]) => millis))

const whole = (value: number) => Number.isNaN(value) ? "-" : value.toFixed(0)

/** The returned array grows until the scope closes. */
export const record = Effect.fnUntraced(
  function*(system: System, service: Generator, bystanders: Generator, prints: boolean) {
    const samples: Array<Sample> = []
    const read = () => ({
      at: Date.now(),
      succeeded: service.totals.succeeded,
      failed: service.totals.failures.length,
      granted: service.totals.grants.length,
      bystandersGranted: bystanders.totals.grants.length,
      cpuMicros: [...system.members, service].map(({ pid }) => cpuMicrosOf([pid]) ?? Number.NaN)
    })
    const sample = Effect.gen(function*() {
      const before = read()
      yield* Effect.sleep("1 second")
      const after = read()
      const { count, p50, p99 } = latenciesOf(service, before.granted)
      const [backlog, failed] = [service.backlog(), after.failed - before.failed]
      samples.push({ from: before.at, backlog, failed, p99Ms: p99 })
      if (!prints) return
      const cpu = after.cpuMicros.map((micros, at) => (micros - before.cpuMicros[at]!) / (after.at - before.at) / 10)
      const cells = Object.entries({
        second: samples.length,
        backlog,
        granted: count,
        done: after.succeeded - before.succeeded,
        failed,
        p50,
        p99,
        bystander: latenciesOf(bystanders, before.bystandersGranted).max,
        lost: bystanders.totals.losses.length + service.totals.losses.length
      }).map(([name, value]) => `${name} ${whole(value).padEnd(6)}`)
      yield* Console.error(`  ${cells.join(" ")} CPU ${cpu.map(whole).join(" ")}`)
    })
    yield* Effect.forkScoped(Effect.forever(sample))
    return samples as ReadonlyArray<Sample>
  }
)
