/**
 * Sends readiness and watchdog notifications to systemd, for `Type=notify` and `WatchdogSec=`.
 *
 * systemd listens on a Unix datagram socket, which Node cannot open. A helper shell therefore reads the messages from a
 * pipe and runs `systemd-notify` for each line. The shell exits when the node closes the pipe, and is restarted if it
 * exits earlier.
 */
import { Effect } from "effect"
import { spawn } from "node:child_process"

// `systemctl kill` signals every process in the unit, but the signal is meant for the node only.
const script = "trap '' HUP INT TERM; while read -r line; do systemd-notify \"$line\" || exit; done"

type Environment = Readonly<Record<string, string | undefined>>

/** Reports readiness and then pings the watchdog. Returns immediately when not running under systemd. */
export const watch = Effect.fnUntraced(function*(environment: Environment) {
  if (!environment["NOTIFY_SOCKET"]) return
  const pingMillis = Number(environment["WATCHDOG_USEC"] ?? 0) / 1_000 / pingsPerTimeout
  let isWarned = false
  while (true) {
    const isKilled = yield* Effect.scoped(notifyUntilExit(environment, pingMillis))
    if (!isKilled && !isWarned) {
      isWarned = true
      yield* Effect.logWarning(
        "Cannot notify systemd that this node is ready: `systemd-notify` failed or is missing. Install it and set " +
          "NotifyAccess=all in the unit, or use Type=exec and remove WatchdogSec="
      )
    }
    yield* Effect.sleep(pingMillis > 0 ? pingMillis : retryMillis)
  }
})

/** Runs one helper shell until it exits. Returns whether it was killed by a signal. */
const notifyUntilExit = Effect.fnUntraced(function*(environment: Environment, pingMillis: number) {
  const shell = yield* Effect.acquireRelease(
    Effect.sync(() => {
      const child = spawn("/bin/sh", ["-c", script], { env: environment, stdio: ["pipe", "ignore", "ignore"] })
      // A write fails if the shell has already exited. The exit itself is handled below.
      child.stdin.on("error", () => {})
      return child
    }),
    ({ stdin }) => Effect.sync(() => void stdin.end())
  )
  const notify = (line: string) => Effect.sync(() => void shell.stdin.write(`${line}\n`))
  const end = Effect.callback<boolean>((resume) => {
    shell.once("error", () => resume(Effect.succeed(false)))
      .once("exit", (_, signal) => resume(Effect.succeed(signal !== null)))
  })
  yield* notify("READY=1")
  const ping = Effect.forever(Effect.andThen(notify("WATCHDOG=1"), Effect.sleep(pingMillis)))
  return yield* Effect.raceFirst(end, pingMillis > 0 ? ping : Effect.never)
})

/** The delay before restarting the `systemd-notify` helper when no watchdog is configured. */
const retryMillis = 10_000

/** Pings per watchdog timeout, so that one late ping on a busy machine is harmless. */
const pingsPerTimeout = 3
