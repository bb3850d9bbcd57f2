/**
 * Falls back from `::` (all IPv6 and IPv4 addresses) to `0.0.0.0` on a system without IPv6, which cannot listen on
 * `::`. The container image relies on this to use one setting for both kinds of system.
 */
import { networkInterfaces } from "node:os"
import { isWildcard } from "../../config/PeerList.ts"

/** Returns the address to listen on for the configured `host`. */
export const listenHost = (host: string, interfaces: typeof networkInterfaces = networkInterfaces): string => {
  if (!isWildcard(host) || !host.includes(":")) return host
  try {
    const addresses = Object.values(interfaces()).flatMap((found) => found ?? [])
    return addresses.some(({ family }) => family === "IPv6") ? host : "0.0.0.0"
  } catch {
    // Listing interfaces requires a netlink socket, which a sandbox such as `RestrictAddressFamilies=` may deny.
    return host
  }
}
