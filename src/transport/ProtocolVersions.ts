/**
 * The versions of the peer protocol that this release supports. Two nodes use the newest version that both support, so
 * a cluster keeps working during a rolling upgrade.
 *
 * `test/compatibility/golden/` pins the bytes of released versions. A change needs a new version.
 */
import { currentRelease, oldestSupportedRelease } from "../data/Releases.ts"
import type { Versions } from "./Preamble.ts"

export const ourVersions: Versions = {
  oldest: oldestSupportedRelease.peerProtocol,
  newest: currentRelease.peerProtocol
}
