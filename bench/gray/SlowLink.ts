/**
 * A detour for a node's network cable that delays or drops Ethernet frames, so that TCP retransmits as on a real
 * network. VDE's `wirefilter` forwards the frames between two tap devices, which works on kernels without netem.
 */
import { Effect } from "effect"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import * as Namespaces from "../../test/support/Namespaces.ts"
import { start } from "../../test/support/Process.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import { untilTrue } from "../../test/support/Until.ts"
import { missing } from "../peers/System.ts"

/** Each applies to both directions. */
export interface Impairment {
  readonly lossPercent: number
  readonly delayMillis: number
}

export const obstacle = (): string | null =>
  Namespaces.obstacle() ??
    (missing(["vde_switch", "wirefilter"]).length === 0 ? null : "apt-get install vde-switch vde-wirefilter")

/** Returns a function that routes a cable of this bridge through the detour until its scope closes. */
export const make = Effect.fnUntraced(
  function*(bridge: string, { delayMillis, lossPercent }: Impairment, detour: string = `${bridge}d`) {
    const [inner, outer] = [`${detour}i`, `${detour}o`]
    yield* Namespaces.device(detour, ["link", "add", detour, "type", "bridge"])
    for (const [tap, master] of [[inner, detour], [outer, bridge]] as const) {
      yield* Namespaces.device(tap, ["tuntap", "add", tap, "mode", "tap"])
      Namespaces.ip("link", "set", tap, "master", master)
    }
    const socket = join(yield* tempDir, "switch")
    yield* start(["vde_switch", "--hub", "--tap", inner, "--sock", socket])
    yield* untilTrue(() => existsSync(join(socket, "ctl")))
    yield* start(["wirefilter", "-v", `${socket}:tap://${outer}`, "-d", `${delayMillis}`, "-l", `${lossPercent}`])
    // A bridge forwards to a tap device only some time after a program has opened the device.
    const isForwarding = (tap: string) => readFileSync(`/sys/class/net/${tap}/brport/state`, "utf8").trim() === "3"
    yield* untilTrue(() => [inner, outer].every(isForwarding))
    return (cable: Namespaces.Cable) =>
      Effect.acquireRelease(Effect.sync(() => cable.plugInto(detour)), () => Effect.sync(cable.plug))
  }
)
