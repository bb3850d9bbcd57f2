/**
 * What a node does on SIGHUP. If it has a key or a certificate in files, it reads them again, as service managers
 * expect of a server. If its terminal was closed, or if it has no such files, it stops. A unit of systemd goes on
 * without files too: `systemctl reload` must not stop it.
 */
import { Effect, Latch, Layer } from "effect"
import { closeSync, openSync } from "node:fs"
import { LookNow } from "../../node/keys/Watched.ts"

export interface Reloading {
  /** Whether the signal makes the node read its files again, instead of stopping. */
  readonly takes: (signal: NodeJS.Signals) => boolean
  readonly layer: Layer.Layer<never>
}

export const make = (
  hasFiles: boolean,
  { NOTIFY_SOCKET: systemd = "" }: Readonly<Record<string, string | undefined>> = process.env
): Reloading => {
  const asked = Latch.makeUnsafe()
  const hadTerminal = hasTerminal()
  return {
    takes: (signal) => {
      if (signal !== "SIGHUP" || (!hasFiles && systemd === "") || (hadTerminal && !hasTerminal())) return false
      Effect.runSync(asked.release)
      return true
    },
    layer: Layer.succeed(LookNow, asked.await)
  }
}

const hasTerminal = (): boolean => {
  try {
    closeSync(openSync("/dev/tty", "r"))
    return true
  } catch {
    return false
  }
}
