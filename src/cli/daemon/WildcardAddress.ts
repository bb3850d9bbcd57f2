/**
 * `::` means every address of a machine, of IPv6 and of IPv4. A system without IPv6 refuses to listen there, and has
 * all its addresses behind `0.0.0.0`. So one setting serves both, as the image needs it.
 */
import { networkInterfaces } from "node:os"
import { isWildcard } from "../../node/config/Peers.ts"

/** Where to listen on this machine for what the settings say. */
export const hostHere = (host: string, interfaces: typeof networkInterfaces = networkInterfaces): string => {
  if (!isWildcard(host) || !host.includes(":")) return host
  const addresses = Object.values(interfaces()).flatMap((found) => found ?? [])
  return addresses.some(({ family }) => family === "IPv6") ? host : "0.0.0.0"
}
