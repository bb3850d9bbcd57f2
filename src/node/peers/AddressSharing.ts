/**
 * Shares the addresses at which this node reaches its peers. Two nodes that have both moved can then link through what
 * a third node knows, even if DNS and their settings have only the old addresses.
 */
import { oldestWithAddresses } from "../../transport/ProtocolVersions.ts"
import type { Outbox } from "./Outbox.ts"
import type { Peers } from "./Peers.ts"

interface Dependencies {
  readonly outbox: Pick<Outbox, "links" | "post">
  readonly peers: Pick<Peers, "get">
}

/** Call whenever a link comes up or ends. In a rolling restart, this node may stop right afterward. */
export const shareAddresses = ({ outbox, peers }: Dependencies): void => {
  const reached = outbox.links.reachedAddresses()
  for (const { peer } of reached) {
    if ((peers.get(peer).version ?? 0) >= oldestWithAddresses) outbox.post(peer, { _tag: "Addresses", reached })
  }
}
