/** Encoded frames, for tests that write directly to a wire. */
import { encodeFrame, Frame } from "../../src/transport/Frame.ts"
import { encodePreamble } from "../../src/transport/Preamble.ts"
import { ourVersions } from "../../src/transport/ProtocolVersions.ts"

/** The `Keys` frame of a node without a cluster key. */
export const noKeys = Frame.Keys({ pins: [], isStrict: false })
export const opening = Buffer.concat([encodePreamble(ourVersions), encodeFrame(noKeys)])
