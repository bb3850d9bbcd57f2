/**
 * Parses and formats addresses: `host:port`, with brackets around an IPv6 address. It does not check reachability.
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

/** Unlike a node's settings, the API accepts only an IPv6 address without a zone in brackets. */
export const parseAddress = (text: string): Option.Option<HostAndPort> =>
  Option.filter(parse(text), ({ host }) => !text.startsWith("[") || /^[0-9A-Fa-f:.]{2,45}$/.test(host))

export const Address = Schema.String.check(Schema.makeFilter((text: string) => Option.isSome(parseAddress(text))))
