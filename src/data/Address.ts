/**
 * Parses and formats network addresses of the form `host:port`. An IPv6 address is enclosed in brackets and may have a
 * zone, as in `[fe80::1%eth0]:9081`. Names are not resolved.
 */
import { Option } from "effect"

export interface Address {
  readonly host: string
  readonly port: number
}

const pattern = /^(?:\[(?<ipv6>[0-9A-Fa-z:.%]{1,253})\]|(?<name>[A-Za-z0-9._-]{1,253})):(?<port>\d{1,5})$/

export const parseAddress = (text: string): Option.Option<Address> => {
  const parts = pattern.exec(text)?.groups
  const port = Number(parts?.["port"])
  const host = parts?.["ipv6"] ?? parts?.["name"]
  return host !== undefined && port >= 1 && port <= 65_535 ? Option.some({ host, port }) : Option.none()
}

export const formatAddress = ({ host, port }: Address): string =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`
