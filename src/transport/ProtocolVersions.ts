/**
 * The versions of the peer protocol that this release supports. Two nodes use the newest version that both support, so
 * a cluster keeps working during a rolling upgrade. An older version omits the fields that it lacks, and the receiver
 * fills in defaults.
 *
 * `test/compatibility/golden/` pins the bytes of released versions. A change needs a new version.
 */
import { Schema, Struct } from "effect"
import { SchemaBinary } from "effect/encoding"
import { Buffer } from "node:buffer"
import { currentRelease } from "../data/Releases.ts"
import type { Layout } from "../net/SchemaValidatedCodec.ts"
import { RaftMessage } from "../raft/RaftMessage.ts"
import * as FixedLayout from "./FixedLayout.ts"
import type { BodyLayouts } from "./Frame.ts"
import { PeerMessage } from "./PeerMessage.ts"
import type { Versions } from "./Preamble.ts"
import { Hello, Refusal } from "./Transport.ts"

export interface Version extends BodyLayouts {
  /** Whether the accepted connection of a link carries keep-alives back to the dialer. */
  readonly hasReverseKeepAlives: boolean
  /** Whether this version can encode the message. */
  readonly supports: (message: PeerMessage) => boolean
}

const schemaBinary = <A, E>(schema: Schema.Codec<A, E>): Layout<A> => {
  const codec = SchemaBinary.toCodec(schema)
  const decode = Schema.decodeSync(codec)
  return { encode: Schema.encodeSync(codec), decode: (body) => decode(body as Uint8Array<ArrayBuffer>) }
}

/** The first byte of a `Messages` body selects the encoding of the rest. */
const encodings = { schemaBinary: 0, fixed: 1 } as const

const anyMessages = schemaBinary(Schema.Array(PeerMessage))

type Messages = ReadonlyArray<PeerMessage>

/** The body of a `Messages` frame, in a version that permits the fixed layout if `mayBeFixed` is true. */
const messagesWith = (mayBeFixed: (all: Messages) => boolean): Layout<Messages> => ({
  encode: (all) => {
    const size = mayBeFixed(all) ? FixedLayout.sizeOf(all) : null
    if (size === null) return withEncoding(encodings.schemaBinary, anyMessages.encode(all))
    const body = Buffer.allocUnsafe(1 + size)
    body[0] = encodings.fixed
    FixedLayout.encode(all, body, 1)
    return body
  },
  decode: (body) => {
    if (body[0] === encodings.schemaBinary) return anyMessages.decode(body.subarray(1))
    const all = body[0] === encodings.fixed ? FixedLayout.decode(body, 1) : null
    if (all === null || !mayBeFixed(all)) throw new Error("unknown message encoding")
    return all
  }
})

const withEncoding = (encoding: number, bytes: Uint8Array): Uint8Array => {
  const body = new Uint8Array(1 + bytes.length)
  body[0] = encoding
  body.set(bytes, 1)
  return body
}

const hello2 = schemaBinary(
  Schema.Struct(Struct.omit(Hello.fields, ["listed", "memoryLimit", "processId", "redis", "etcd"]))
)

/** The protocol of the first release. */
const version2: BodyLayouts = {
  hello: {
    encode: hello2.encode,
    decode: (body) => ({ ...hello2.decode(body), listed: null, memoryLimit: 0, processId: "" })
  },
  refusal: schemaBinary(Refusal),
  messages: messagesWith((all) => all.every(({ _tag }) => _tag === "Raft")),
  exchangesKeys: false
}

/** Protocol version 3 adds the `Keys` frame and TLS. */
const version3: BodyLayouts = { ...version2, exchangesKeys: true }

/** Protocol version 4 adds the sender's configured peers, memory limit and process ID to the hello. */
const version4: BodyLayouts = { ...version3, hello: schemaBinary(Hello) }

/** Protocol version 8 extends the fixed layout to forwarded commands, their responses and probes. */
const version8: BodyLayouts = { ...version4, messages: messagesWith(() => true) }

const messageTags: ReadonlySet<string> = new Set([...Object.keys(PeerMessage.cases), ...Object.keys(RaftMessage.cases)])

export const messageTag = (message: PeerMessage): Exclude<PeerMessage["_tag"], "Raft"> | RaftMessage["_tag"] =>
  message._tag === "Raft" ? message.message._tag : message._tag

const tagsSince7 = new Set(["Probe", "ProbeResponse", "CampaignReport", "Addresses"])
const tagsBefore7 = new Set([...messageTags].filter((tag) => !tagsSince7.has(tag)))
const tagsSince6 = new Set(["Health", "MemberVersions", "CompareAt", "StateHash", "RepairWanted", "RepairOffer"])
const tagsBefore6 = new Set([...tagsBefore7].filter((tag) => !tagsSince6.has(tag)))

const makeVersion = (bodies: BodyLayouts, tags: ReadonlySet<string> = tagsBefore6): Version => ({
  ...bodies,
  hasReverseKeepAlives: true,
  supports: (message) => tags.has(messageTag(message))
})

/**
 * The versions that changed the bytes. Any other version has the bytes of its predecessor, and only signals support for
 * new log entries and queries.
 */
const definitions: ReadonlyArray<readonly [since: number, Version]> = [
  [2, makeVersion(version2)],
  [3, makeVersion(version3)],
  [4, makeVersion(version4)],
  [6, makeVersion(version4, tagsBefore7)],
  [7, makeVersion(version4, messageTags)],
  [8, { ...makeVersion(version8, messageTags), hasReverseKeepAlives: false }]
]

export const ourVersions: Versions = { oldest: 2, newest: currentRelease.peerProtocol }

/** The first version that supports cluster keys and encryption. */
export const oldestWithKeys = 3

/** The first version that has the `Health` message. */
export const oldestWithHealth = 6

/** The first version that has the messages for comparing and repairing replicas. */
export const oldestWithComparison = 6

/** The first versions that have the `Probe`, `CampaignReport` and `Addresses` messages. */
export const oldestWithProbes = 7
export const oldestWithCampaignReports = 7
export const oldestWithAddresses = 7

/** The first version that can decode the compact bodies of `Propose` and `Answer`. */
export const oldestWithCompactForwarding = 8

/** Returns the codec for a protocol version. Throws if the version is outside `ourVersions`. */
export const versionOf = (number: number): Version => {
  if (number < ourVersions.oldest || number > ourVersions.newest) {
    throw new Error(`broken invariant: unsupported protocol version ${number}`)
  }
  return definitions.findLast(([since]) => since <= number)![1]
}
