/**
 * Gives each node its own network namespace, connected by a bridge, so that it can be partitioned as if unplugged:
 * packets are dropped in both directions and no connection is closed. Requires Linux, root and `ip`.
 */
import { Effect } from "effect"
import { existsSync } from "node:fs"
import type { Site } from "./Cluster.ts"
import { outputSync } from "./Process.ts"

export interface Cable {
  readonly site: Site
  /** The bridge that connects all nodes and the host. */
  readonly bridge: string
  readonly pull: () => void
  readonly plug: () => void
  /** Moves the cable to another bridge, until it is plugged in again. */
  readonly plugInto: (bridge: string) => void
  /** Connects the host to the node directly at that other bridge, until the bridge is deleted. */
  readonly routeHostVia: (bridge: string) => void
  /** Silently drops all packets that the node sends to the address. Incoming packets still arrive. */
  readonly block: (host: string) => void
  readonly unblock: (host: string) => void
}

export const ip = (...args: ReadonlyArray<string>): string => outputSync("ip", args)

/** A network device that these arguments of `ip` create. It is up until the scope closes, and is then deleted. */
export const device = (name: string, create: ReadonlyArray<string>) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      ip(...create)
      ip("link", "set", name, "up")
    }),
    () => Effect.sync(() => ip("link", "del", name))
  )

/** The reason why namespaces are unavailable, or null if they are available. */
export const obstacle = (): string | null => {
  if (process.platform !== "linux") return "network namespaces require Linux"
  if (process.getuid?.() !== 0) return "network namespaces require root"
  try {
    ip("netns", "list")
    outputSync("nsenter", ["--version"])
    return null
  } catch (error) {
    return `cannot run ip (iproute2) or nsenter (util-linux): ${String(error)}`
  }
}

/**
 * Uses 10.209.N.0/24, with the host at .254. N is the first unused number from one that derives from the process ID.
 * Everything is removed when the scope closes.
 */
export const make = Effect.fnUntraced(function*(count: number) {
  const net = Array.from({ length: 250 }, (_, at) => (process.pid + at) % 250)
    .find((number) => !existsSync(`/sys/class/net/hf${number}br`)) ?? (yield* Effect.die("all subnets are in use"))
  const bridge = `hf${net}br`
  yield* device(bridge, ["link", "add", bridge, "address", hostMacAddress, "type", "bridge"])
  ip("addr", "add", `10.209.${net}.254/24`, "dev", bridge)
  return yield* Effect.forEach(Array.from({ length: count }, (_, at) => at + 1), (at) => cable(bridge, net, at))
})

const cable = Effect.fnUntraced(function*(bridge: string, net: number, at: number) {
  const name = `hf${net}n${at}`
  const host = `10.209.${net}.${at}`
  yield* Effect.acquireRelease(
    Effect.sync(() => {
      ip("netns", "add", name)
      ip("link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", name)
      ip("-n", name, "addr", "add", `${host}/24`, "dev", "eth0")
      ip("-n", name, "link", "set", "eth0", "up")
      ip("-n", name, "link", "set", "lo", "up")
      ip("link", "set", name, "master", bridge, "up")
    }),
    () =>
      Effect.sync(() => {
        // Lingering sockets keep a deleted namespace alive, and with it the link, whose name the next cluster needs.
        ip("link", "del", name)
        ip("netns", "del", name)
      })
  )
  return {
    site: { host, within: ["nsenter", `--net=/var/run/netns/${name}`] },
    bridge,
    pull: () => void ip("link", "set", name, "nomaster"),
    plug: () => void ip("link", "set", name, "master", bridge),
    plugInto: (other) => void ip("link", "set", name, "master", other),
    routeHostVia: (other) => {
      ip("link", "set", other, "address", hostMacAddress)
      ip("route", "add", host, "dev", other, "src", `10.209.${net}.254`)
    },
    block: (to) =>
      void ip("-n", name, "neigh", "replace", to, "lladdr", unusedMacAddress, "dev", "eth0", "nud", "permanent"),
    unblock: (to) => void ip("-n", name, "neigh", "del", to, "dev", "eth0")
  } satisfies Cable
})

/** By default a bridge uses the address of one of its ports, so pulling that cable would cut off the host too. */
const hostMacAddress = "02:00:00:00:00:fe"

/** An Ethernet address that does not exist. */
const unusedMacAddress = "02:00:00:00:00:01"

/** Runs a command in a mount namespace in which this file is `/etc/hosts`. */
export const withHosts = (
  file: string
): ReadonlyArray<string> => [
  "unshare",
  "--map-root-user",
  "--mount",
  "sh",
  "-c",
  "mount --bind \"$0\" /etc/hosts && exec \"$@\"",
  file
]
