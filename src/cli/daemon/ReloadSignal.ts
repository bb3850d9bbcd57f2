/**
 * Handles SIGHUP for a node. A node with key or certificate files reloads them, as service managers expect. A node with
 * no such files stops, except under systemd, where `systemctl reload` must never stop it. A node whose terminal was
 * closed always stops.
 */
import { Effect, Latch, Layer } from "effect"
import { closeSync, openSync } from "node:fs"
import { ReloadRequested } from "../../transport/keys/WatchedKeyFiles.ts"

export interface ReloadSignal {
  /** Triggers a reload and returns true, or returns false if the signal should stop the node. */
  readonly handles: (signal: NodeJS.Signals) => boolean
  readonly layer: Layer.Layer<ReloadRequested>
}

export const make = (
  hasFiles: boolean,
  { NOTIFY_SOCKET: systemd = "" }: Readonly<Record<string, string | undefined>> = process.env
): ReloadSignal => {
  const reload = Latch.makeUnsafe()
  const hadTerminal = hasTerminal()
  return {
    handles: (signal) => {
      if (signal !== "SIGHUP" || (!hasFiles && systemd === "") || (hadTerminal && !hasTerminal())) return false
      Effect.runSync(reload.release)
      return true
    },
    layer: Layer.succeed(ReloadRequested, reload.await)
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
