/**
 * The command-line flags that several benchmarks share.
 */
import { Effect } from "effect"
import { Flag } from "effect/cli"
import { releasesByName } from "../../test/support/Release.ts"

export const positiveInteger = (name: string, most: number) =>
  Flag.Int(name).pipe(Flag.filter((value) => value >= 1 && value <= most, () => `an integer from 1 to ${most}`))

export const seconds = (defaultValue: number) =>
  positiveInteger("seconds", 3600).pipe(
    Flag.withDescription(`Measured duration of each run (default ${defaultValue})`),
    Flag.withDefault(defaultValue)
  )

export const count = (name: string, defaultValue: number, description: string) =>
  positiveInteger(name, 100_000).pipe(
    Flag.withDescription(`${description} (default ${defaultValue})`),
    Flag.withDefault(defaultValue)
  )

export const selection = <const Key extends string>(name: string, all: ReadonlyArray<Key>) =>
  Flag.Literals(name, all).pipe(
    Flag.withDescription(`Run only this ${name}; repeatable (default all)`),
    Flag.atLeast(0),
    Flag.map((chosen): ReadonlyArray<Key> => chosen.length === 0 ? all : chosen)
  )

/** Scales a benchmark down for a quick check. */
export const percent = (of: string) =>
  positiveInteger("percent", 100).pipe(
    Flag.withDescription(`Percentage of the full size ${of}, for a quick check (default 100)`),
    Flag.withDefault(100)
  )

export const runs = (defaultValue: number) =>
  positiveInteger("runs", 100).pipe(
    Flag.withDescription(`Number of interleaved runs of each load (default ${defaultValue})`),
    Flag.withDefault(defaultValue)
  )

export const release = (name: string, of: string) =>
  Flag.Literals(name, Object.keys(releasesByName)).pipe(
    Flag.withDescription(`The release of ${of} (default current)`),
    Flag.withDefault("current"),
    Flag.map((chosen) => releasesByName[chosen]!)
  )

export const json = Flag.Boolean("json").pipe(
  Flag.withDescription("Print the figures of all runs as JSON"),
  Flag.withDefault(false)
)

/** Runs an effect `count` times in sequence. */
export const times = <A, E, R>(count: number, what: (run: number) => Effect.Effect<A, E, R>) =>
  Effect.forEach(Array.from({ length: count }, (_, at) => at + 1), what)
