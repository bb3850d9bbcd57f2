/**
 * `--watch`: shows the output of a command again and again in the same place, until the user stops it. Without a
 *   terminal, each output follows the last.
 */
import { Console, Effect } from "effect"
import { Flag } from "effect/cli"
import type { ExitWith } from "../CommandErrors.ts"
import { readerKeepsUp, untilReaderGone } from "../output/Stdout.ts"

export const watchFlag = Flag.Boolean("watch").pipe(
  Flag.withAlias("w"),
  Flag.withDescription("Show it again every second, until Ctrl-C"),
  Flag.withDefault(false)
)

/** Runs the effect once or repeatedly. Ends with the first failure. */
export const watched = <E, R>(
  isWatched: boolean,
  show: Effect.Effect<void, E, R>,
  isTerminal: boolean = process.stdout.isTTY
): Effect.Effect<void, E | ExitWith, R> => {
  if (!isWatched) return show
  const again = isTerminal ? Effect.flatMap(Console.Console, (console) => inPlace(show, console)) : show
  const shown = Effect.andThen(again, readerKeepsUp)
  return Effect.raceFirst(Effect.forever(Effect.andThen(shown, Effect.sleep(everyMillis))), untilReaderGone)
}

const everyMillis = 1000

const inPlace = <E, R>(show: Effect.Effect<void, E, R>, console: Console.Console) =>
  Effect.provideService(show, Console.Console, {
    ...console,
    log: (...said: ReadonlyArray<unknown>) => console.log(overwriting(said.join(" ")))
  })

/** Writes from the top of the screen: clears the rest of each line, and everything below the last one. */
const overwriting = (text: string): string => `\u001b[H${text.replaceAll("\n", "\u001b[K\n")}\u001b[K\n\u001b[J`
