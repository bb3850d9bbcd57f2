/**
 * `--watch`: repeats a command until it is interrupted. On a terminal each output overwrites the previous one;
 * otherwise the outputs are appended.
 */
import { Console, Effect } from "effect"
import { Flag } from "effect/cli"
import type { ExitWith } from "../CommandErrors.ts"
import { awaitDrain, failOnClosedPipe } from "../output/Stdout.ts"

export const watchFlag = Flag.Boolean("watch").pipe(
  Flag.withAlias("w"),
  Flag.withDescription("Refresh every second until Ctrl-C"),
  Flag.withDefault(false)
)

/** Runs `show` once, or repeatedly until it fails. */
export const watched = <E, R>(
  isWatched: boolean,
  show: Effect.Effect<void, E, R>,
  isTerminal: boolean = process.stdout.isTTY
): Effect.Effect<void, E | ExitWith, R> => {
  if (!isWatched) return show
  const refresh = isTerminal ? Effect.flatMap(Console.Console, (console) => inPlace(show, console)) : show
  const shown = Effect.andThen(refresh, awaitDrain)
  return Effect.raceFirst(Effect.forever(Effect.andThen(shown, Effect.sleep(intervalMillis))), failOnClosedPipe)
}

const intervalMillis = 1000

const inPlace = <E, R>(show: Effect.Effect<void, E, R>, console: Console.Console) =>
  Effect.provideService(show, Console.Console, {
    ...console,
    log: (...printed: ReadonlyArray<unknown>) => console.log(withScreenReset(printed.join(" ")))
  })

/** Writes from the top of the screen, clearing the rest of each line and everything below the last line. */
const withScreenReset = (text: string): string => `\u001b[H${text.replaceAll("\n", "\u001b[K\n")}\u001b[K\n\u001b[J`
