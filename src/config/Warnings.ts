/**
 * Warnings about settings that are valid but probably a mistake.
 */
import { Effect } from "effect"
import type { Cluster } from "./ClusterSettings.ts"
import type { ConfigSource } from "./ConfigSource.ts"
import { formatAddress } from "./PeerList.ts"
import { variableName } from "./SettingDefinition.ts"
import { keys } from "./Settings.ts"
import { unknownSetting } from "./SettingsError.ts"
import type { ParsedSettings } from "./SettingsReader.ts"

export const warningsOf = (
  sources: ReadonlyArray<ConfigSource>,
  { describe, values }: ParsedSettings,
  { joins, peers, self }: Cluster,
  listenAddress: string
): ReadonlyArray<string> => {
  const { bootstrap, clusterKeyFile, host, httpPort, raftPort, tlsCaFile } = values
  // Only a warning, because curl and proxies can use such a port.
  const blocked = httpPort === null || !blockedPorts.has(httpPort)
    ? []
    : [
      `httpPort ${describe("httpPort", httpPort)}: browsers and fetch block this port, so the ` +
      "dashboard and JavaScript clients cannot reach it. Choose another, such as 8081"
    ]
  // Without a key, authentication is off. With one, it depends on the cluster's state, which is checked at runtime.
  const hasKey = clusterKeyFile !== null || tlsCaFile !== null
  const open = hasKey || isLoopback(host ?? "")
    ? []
    : [
      `host ${describe("host", host)}: anyone who can reach these ports can use the locks. A cluster ` +
      "key (--cluster-key-file) enables authentication"
    ]
  // A node that may join need not list all nodes in `peers`.
  const even = !joins && bootstrap === "auto" && peers.size % 2 === 0
    ? [`a cluster of ${peers.size} nodes tolerates no more failures than one of ${peers.size - 1}`]
    : []
  const forwarded = raftPort === null || raftPort === self.port
    ? []
    : [
      `raftPort ${describe("raftPort", raftPort)}, but peers connect to ${formatAddress(self)}: this ` +
      "works only if that address is forwarded here"
    ]
  const resolved = describe("host", host) + (listenAddress === host ? "" : ` and resolves to ${listenAddress}`)
  const unreachable = !isLoopback(listenAddress) || isLoopback(self.host)
    ? []
    : [
      `host ${resolved}, which other machines cannot reach, but peers connect to ` +
      `${formatAddress(self)}: this works only if that address is forwarded here. To accept remote ` +
      "connections, use --host ::"
    ]
  return [...unknownNames(sources), ...open, ...even, ...unreachable, ...forwarded, ...blocked]
}

/** Reports environment variables that look like settings but are not, with a suggestion for each. */
export const unknownNames = (sources: ReadonlyArray<ConfigSource>): ReadonlyArray<string> =>
  sources.flatMap((source) =>
    source.unknownNames.map((name) => unknownSetting(name, "the environment", keys.map(variableName)))
  )

/** Shells and `node --env-file` read a file with CR line endings as one line, so one value contains the others. */
export const joinedLines = (sources: ReadonlyArray<ConfigSource>): ReadonlyArray<string> =>
  sources.flatMap(({ place, values }) =>
    keys.filter((key) => typeof values[key] === "string" && /HOLDFAST_[A-Z_]+=/.test(values[key])).map((key) =>
      `${place(key)} contains other variables: if they are from a file, save it with LF line endings instead of CR`
    )
  )

/** Resolves a host name or an IP address to a list of addresses. */
export type Resolve = (host: string) => Effect.Effect<ReadonlyArray<string>, Error>

/**
 * The address on which a listener on this host binds. Debian resolves a machine's own name to 127.0.1.1. A failed
 * lookup is reported when the node listens.
 */
export const listenAddressOf = (host: string, resolve: Resolve): Effect.Effect<string> =>
  isLoopback(host)
    ? Effect.succeed(host)
    : Effect.match(resolve(host), { onSuccess: ([first = host]) => first, onFailure: () => host })

/** Whether a listener on this host is reachable only from this machine. */
export const isLoopback = (host: string): boolean =>
  host === "localhost" || host === "::1" || /^127(\.\d{1,3}){3}$/.test(host)

/** The ports that browsers and `fetch` block: https://fetch.spec.whatwg.org/#port-blocking. */
// dprint-ignore
const blockedPorts: ReadonlySet<number> = new Set([
  0, 1, 7, 9, 11, 13, 15, 17, 19, 20, 21, 22, 23, 25, 37, 42, 43, 53, 69, 77, 79, 87, 95, 101, 102, 103, 104,
  109, 110, 111, 113, 115, 117, 119, 123, 135, 137, 139, 143, 161, 179, 389, 427, 465, 512, 513, 514, 515,
  526, 530, 531, 532, 540, 548, 554, 556, 563, 587, 601, 636, 989, 990, 993, 995, 1719, 1720, 1723, 2049,
  3659, 4045, 4190, 5060, 5061, 6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697, 10080
])
