/**
 * The two hints that a Holdfast client sends in the unencrypted TLS ClientHello: which cluster key the client expects
 * (SNI), and whether the client has a certificate (ALPN). The node needs the second hint because browsers prompt their
 * users whenever a server requests a certificate.
 */
import { Buffer } from "node:buffer"
import type { ClusterKey } from "./ClusterKeyFile.ts"

/** The SNI name that selects a cluster key: a prefix of the key's hash, since the full hash exceeds a DNS label. */
export const serverNameOf = (pin: string): string => pin.slice(0, 32)

export const keyForServerName = (keys: ReadonlyArray<ClusterKey>, name: string): ClusterKey | undefined =>
  /^[0-9a-f]{32}$/.test(name) ? keys.find(({ pin }) => pin.startsWith(name)) : undefined

/** The SNI name that a client sends if it expects no particular cluster key. The value is arbitrary. */
export const defaultServerName = "holdfast"

/**
 * The ALPN protocol name that marks a client with a certificate. The name contains a slash, so it cannot appear by
 * accident in the SNI host name.
 */
const operatorProtocol = "holdfast/operator"

/** The ALPN list of a client with a certificate. It includes HTTP because a proxy may require a known protocol. */
export const operatorProtocols = ["http/1.1", operatorProtocol]

/** Whether the ClientHello comes from a Holdfast client, which may have a certificate. */
export const isHoldfastClient = (keys: ReadonlyArray<ClusterKey>, hello: Uint8Array): boolean =>
  [operatorProtocol, ...keys.map(({ pin }) => serverNameOf(pin))].some((text) => Buffer.from(hello).includes(text))
