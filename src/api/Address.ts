/**
 * Parses and formats addresses of the form `host:port` or `[IPv6]:port`. Reachability is not checked.
 */
import { Option, Schema } from "effect"
import { formatAddress, parseAddress as parse } from "../data/Address.ts"

export interface HostAndPort {
  readonly host: string
  readonly port: number
  /** The DNS name that resolved to `host`, if any. A certificate must match this name instead of the host. */
  readonly name?: string
}

export { formatAddress }

/** Parses `host:port`. This is stricter than the node configuration: brackets may contain only a plain IPv6 address. */
export const parseAddress = (text: string): Option.Option<HostAndPort> =>
  Option.filter(parse(text), ({ host }) => !text.startsWith("[") || /^[0-9A-Fa-f:.]{2,45}$/.test(host))

export const Address = Schema.String.check(Schema.makeFilter((text: string) => Option.isSome(parseAddress(text))))
