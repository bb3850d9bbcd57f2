/**
 * The versions of the peer protocol that this release supports. Two nodes use the newest version that both support, so
 * a cluster keeps working during a rolling upgrade.
 *
 * `test/compatibility/golden/` pins the bytes of released versions. A change needs a new version.
 */
import { currentRelease, oldestSupportedRelease } from "../data/Releases.ts"
import { formatVersions, type Versions } from "./Preamble.ts"

export const ourVersions: Versions = {
  oldest: oldestSupportedRelease.peerProtocol,
  newest: currentRelease.peerProtocol
}

/** Explains to the operator why two ranges without a common version prevent a connection. */
export const describeMismatch = (ours: Versions, theirs: Versions): string => {
  const cause = theirs.newest < ours.oldest
    ? `the peer is older than ${oldestSupportedRelease.name}, the oldest supported release: upgrade it`
    : "the peer no longer supports this release: upgrade this node"
  return `${cause} (the peer supports protocol ${formatVersions(theirs)}, this node ${formatVersions(ours)})`
}
