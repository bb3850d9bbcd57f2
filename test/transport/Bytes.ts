/**
 * Encoded frames of the newest protocol version, for tests that write directly to a wire.
 */
import { encodeFrame, Frame } from "../../src/transport/Frame.ts"
import { encodePreamble } from "../../src/transport/Preamble.ts"
import { ourVersions, versionOf } from "../../src/transport/ProtocolVersions.ts"

export const newest = versionOf(ourVersions.newest)

export const bytesOf = (frame: Frame): Uint8Array => encodeFrame(frame, newest)

/** The `Keys` frame of a node without a cluster key. */
export const noKeys = Frame.Keys({ pins: [], isStrict: false })
export const opening = Buffer.concat([encodePreamble(ourVersions), bytesOf(noKeys)])
