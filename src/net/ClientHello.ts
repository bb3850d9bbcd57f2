/**
 * What a Holdfast client puts into the unencrypted TLS ClientHello: the cluster key that it expects (SNI), and whether
 * it has a client certificate (ALPN). The node needs the second hint because browsers prompt their users whenever a
 * server requests a certificate.
 */
import { Buffer } from "node:buffer"
import type { ClusterKey } from "./ClusterKey.ts"

/** The server name that selects a key. It is a prefix of the pin, because a whole pin exceeds a DNS label. */
export const serverNameOf = (pin: string): string => pin.slice(0, 32)

export const keyForServerName = (keys: ReadonlyArray<ClusterKey>, name: string): ClusterKey | undefined =>
  /^[0-9a-f]{32}$/.test(name) ? keys.find(({ pin }) => pin.startsWith(name)) : undefined

/** The server name of a client that expects no particular key. Its value has no meaning. */
export const defaultServerName = "holdfast"

/** Host names contain no slash, so no other field of a ClientHello can contain this string. */
const operatorProtocol = "holdfast/operator"

/** The ALPN list of a client with a certificate. A proxy in front of the node may require a protocol that it knows. */
export const operatorProtocols = ["http/1.1", operatorProtocol]

/** Whether the ClientHello comes from a Holdfast client, which may have a certificate. */
export const isHoldfastClient = (keys: ReadonlyArray<ClusterKey>, hello: Uint8Array): boolean =>
  [operatorProtocol, ...keys.map(({ pin }) => serverNameOf(pin))].some((text) => Buffer.from(hello).includes(text))
