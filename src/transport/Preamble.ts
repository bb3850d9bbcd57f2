/**
 * The first bytes that each side of a peer connection sends: a magic string and the supported protocol versions. This
 * layout never changes, so any two releases can agree on a version or report that they cannot. The agreed version
 * defines all later bytes.
 *
 *     8 bytes  "HOLDFAST"
 *     2 bytes  oldest supported version, big-endian
 *     2 bytes  newest supported version
 */
import { Result } from "effect"
import type { FrameFormat } from "../net/Framing.ts"
import { ConnectionEnded } from "./ByteTransport.ts"

export interface Versions {
  readonly oldest: number
  readonly newest: number
}

const preambleBytes = 12

const magic = new TextEncoder().encode("HOLDFAST")

export const encodePreamble = ({ newest, oldest }: Versions): Uint8Array => {
  const bytes = new Uint8Array(preambleBytes)
  const view = new DataView(bytes.buffer)
  bytes.set(magic)
  view.setUint16(8, oldest)
  view.setUint16(10, newest)
  return bytes
}

/** Rejects another protocol at the first byte that differs, without waiting for a whole preamble. */
export const preambleFormat: FrameFormat<ConnectionEnded> = (bytes) =>
  matchesMagic(bytes) ? Result.succeed(preambleBytes) : notHoldfast()

export const decodePreamble = (bytes: Uint8Array): Result.Result<Versions, ConnectionEnded> => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, preambleBytes)
  const versions = { oldest: view.getUint16(8), newest: view.getUint16(10) }
  return matchesMagic(bytes) && versions.oldest <= versions.newest ? Result.succeed(versions) : notHoldfast()
}

const matchesMagic = (bytes: Uint8Array): boolean =>
  bytes.subarray(0, magic.length).every((byte, index) => byte === magic[index])

const notHoldfast = () => Result.fail(new ConnectionEnded({ reason: "not-holdfast" }))

/** The newest version that both sides support, or null. */
export const agree = (ours: Versions, theirs: Versions): number | null => {
  const newest = Math.min(ours.newest, theirs.newest)
  return newest >= Math.max(ours.oldest, theirs.oldest) ? newest : null
}

export const formatVersions = ({ newest, oldest }: Versions): string =>
  oldest === newest ? `version ${newest}` : `versions ${oldest} to ${newest}`
