/**
 * Shares the addresses at which this node reaches its peers. Two nodes that have both moved can then link through what
 * a third node knows, even if DNS and their settings have only the old addresses.
 */
import type { Outbox } from "./Outbox.ts"

/** Call whenever a link comes up or ends. In a rolling restart, this node may stop right afterward. */
export const shareAddresses = (outbox: Pick<Outbox, "links" | "post">): void => {
  const reached = outbox.links.reachedAddresses()
  for (const { peer } of reached) outbox.post(peer, { _tag: "Addresses", reached })
}
