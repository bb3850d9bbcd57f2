/**
 * Tells systemd that a node serves, and that it is still alive: `Type=notify` and `WatchdogSec=` of its unit.
 *
 * systemd listens on a datagram socket, which Node cannot open. So a shell beside the node reads the messages, and
 * runs `systemd-notify` for each line. It ends when the node ends, because its input does. If it ends before, another
 * one takes its place.
 */
import { Effect } from "effect"
import { spawn } from "node:child_process"

// `systemctl kill` sends a signal to all processes of a unit. What it means for the node is not for the shell.
const script = "trap '' HUP INT TERM; while read -r line; do systemd-notify \"$line\" || exit; done"

type Environment = Readonly<Record<string, string | undefined>>

/**
 * Reports that the node serves, and then that it is alive, as often as the watchdog needs. Without systemd it ends at
 * once.
 */
export const watch = Effect.fnUntraced(function*(environment: Environment) {
  if (!environment["NOTIFY_SOCKET"]) return
  const beatMillis = Number(environment["WATCHDOG_USEC"] ?? 0) / 1_000 / beatsPerWait
  let isWarned = false
  while (true) {
    const isKilled = yield* Effect.scoped(tellUntilEnd(environment, beatMillis))
    if (!isKilled && !isWarned) {
      isWarned = true
      yield* Effect.logWarning(
        "systemd cannot be told that this node serves: `systemd-notify` fails or is missing. Install it, and set " +
          "NotifyAccess=all in the unit, or take Type=exec there and leave WatchdogSec= out"
      )
    }
    yield* Effect.sleep(beatMillis > 0 ? beatMillis : againMillis)
  }
})

/** Succeeds when the shell has ended, and says whether a signal has ended it. */
const tellUntilEnd = Effect.fnUntraced(function*(environment: Environment, beatMillis: number) {
  const shell = yield* Effect.acquireRelease(
    Effect.sync(() => {
      const child = spawn("/bin/sh", ["-c", script], { env: environment, stdio: ["pipe", "ignore", "ignore"] })
      // If the shell ends before it gets a line, its end is what matters.
      child.stdin.on("error", () => {})
      return child
    }),
    ({ stdin }) => Effect.sync(() => void stdin.end())
  )
  const tell = (line: string) => Effect.sync(() => void shell.stdin.write(`${line}\n`))
  const end = Effect.callback<boolean>((resume) => {
    shell.once("error", () => resume(Effect.succeed(false)))
      .once("exit", (_, signal) => resume(Effect.succeed(signal !== null)))
  })
  yield* tell("READY=1")
  const beat = Effect.forever(Effect.andThen(tell("WATCHDOG=1"), Effect.sleep(beatMillis)))
  return yield* Effect.raceFirst(end, beatMillis > 0 ? beat : Effect.never)
})

/** When to try again if there is no watchdog. */
const againMillis = 10_000

/** On a busy machine one message may be late, and the next one is still in time. */
const beatsPerWait = 3
