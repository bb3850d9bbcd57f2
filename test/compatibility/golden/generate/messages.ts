/**
 * Fixtures for everything that a release encodes from a schema: log entries, the access table, and the peer and
 * client protocols.
 */
import { Redacted, Result } from "effect"
import { RpcSchema } from "effect/rpc"
import { toJson } from "../Fixture.ts"
import { RpcCodec } from "../RpcCodec.ts"
import { pathsIn, samplesOf } from "./samples.ts"
import { type Load, record, type SubjectEncoding, type Untyped } from "./source.ts"

type Fixtures = ReadonlyArray<SubjectEncoding>

export const messageFixtures = async (load: Load): Promise<Fixtures> =>
  (await Promise.all([stateMachine, peerProtocol, clientProtocol, rpcCalls].map((make) => make(load)))).flat()

/** Records the fixtures for a schema. Throws if some field of the schema appears in none of the fixtures. */
const recordAll = (subject: string, codec: Untyped, values: ReadonlyArray<unknown>): Fixtures => {
  const fixtures = values.map((value) => record(subject, codec, value))
  const pinned = new Set(pathsIn(fixtures.map(({ value }) => value)))
  const missing = pathsIn(toJson(values)).find((path) => !pinned.has(path))
  if (missing !== undefined) throw new Error(`no fixture of ${subject} contains ${missing}`)
  return fixtures
}

const stateMachine = async (load: Load): Promise<Fixtures> => {
  const codec = await load("src/node/codec/Codec.ts")
  const { FlatCommand, gather } = await load("src/lock/LockCommand.ts")
  const { LockAnswer, LockQuery } = await load("src/lock/LockQuery.ts")
  const { LockReply } = await load("src/lock/LockReply.ts")
  const { AccessAnswer, AccessCommand, AccessQuery, AccessReply } = await load("src/access/AccessCommand.ts")
  const { AccessState } = await load("src/access/AccessState.ts")
  const all = (...schemas: ReadonlyArray<Untyped>) => schemas.flatMap((schema) => samplesOf(schema))

  const flat = samplesOf<Untyped>(FlatCommand)
  const lockCommands = [...flat, ...flat.flatMap(withoutExpiry)].map((command) => gather(command))
  const accessCommands = all(AccessCommand)
  const note = { wallMillis: 1_800_000_000_123, historyMax: 10_000 }
  const batches = [
    ...lockCommands.map((command) => ({ commands: [command], note })),
    ...accessCommands.map((command) => ({ commands: [], access: [command], note })),
    { commands: lockCommands, access: accessCommands, note }
  ]
  return [
    ...recordAll("entry", codec.batch, batches).map((fixture) => ({
      ...fixture,
      subject: `entry-${Buffer.from(fixture.bytes, "base64")[0]}`
    })),
    ...recordAll("forwarded-commands", codec.command, [...lockCommands, ...accessCommands]),
    ...recordAll("forwarded-queries", codec.query, all(LockQuery, AccessQuery)),
    ...recordAll("forwarded-outcomes", codec.outcome, all(LockReply, LockAnswer, AccessReply, AccessAnswer)),
    ...recordAll("access-table", codec.accessState, all(AccessState))
  ]
}

/** Adds a variant with an infinite TTL, which the samples lack. */
const withoutExpiry = (command: Untyped): ReadonlyArray<unknown> => {
  if (command._tag === "RenewSession" && command.ttlMs) return [{ ...command, ttlMs: Infinity }]
  const { implicitSession } = command
  return implicitSession ? [{ ...command, implicitSession: { ...implicitSession, ttlMs: Infinity } }] : []
}

const peerProtocol = async (load: Load): Promise<Fixtures> => {
  const { decodeFrame, encodeFrame } = await load("src/node/transport/Frame.ts")
  const { ourVersions, versionOf } = await load("src/node/transport/Protocol.ts")
  const { Hello, Refusal } = await load("src/node/Transport.ts")
  const messages = samplesOf((await load("src/node/peers/PeerMessage.ts")).PeerMessage)
  const version = versionOf?.(ourVersions.newest)
  const codec = {
    encode: (frame: unknown) => encodeFrame(frame, version),
    decode: (bytes: Uint8Array) => Result.getOrThrow(decodeFrame(bytes, version))
  }
  return recordAll(`peer-${ourVersions.newest}`, codec, [
    ...samplesOf(Hello).map((hello) => ({ _tag: "Hello", hello })),
    ...samplesOf(Refusal).map((refusal) => ({ _tag: "Refusal", refusal })),
    ...messages.map((message) => ({ _tag: "Messages", messages: [message] })),
    // A list of only frequent messages uses a compact layout, and a mixed list uses the schema.
    { _tag: "Messages", messages },
    { _tag: "Ready" },
    { _tag: "KeepAlive" },
    { _tag: "Keys", pins: [], isStrict: false },
    { _tag: "Keys", pins: ["ab".repeat(32), "cd".repeat(32)], isStrict: true }
  ])
}

const clientProtocol = async (load: Load): Promise<Fixtures> => {
  const { Operation, Outcome } = await load("src/api/rpc/Conversation.ts")
  const { batch, outcomes } = await load("src/api/rpc/Packed.ts")
  const groups = [
    ...samplesOf(Operation).map((operation) => ({ operations: [operation] })),
    { session: Redacted.make("session"), seqDone: 7, operations: [] }
  ]
  return [
    ...recordAll("client-operations", batch, groups.map((group) => [group])),
    ...recordAll("client-outcomes", outcomes, samplesOf(Outcome).map((outcome) => [outcome]))
  ]
}

const rpcCalls = async (load: Load): Promise<Fixtures> => {
  const calls: ReadonlyMap<string, Untyped> = (await load("src/api/rpc/NodeRpcs.ts")).NodeRpcs.requests
  const { layerSerialization, preamble } = await load("src/api/rpc/Wire.ts")
  const { requests, responses } = new RpcCodec({ calls, serialization: layerSerialization(1_000_000), preamble })
  return [...calls].flatMap(([tag, { errorSchema, middlewares, payloadSchema, successSchema }]) => {
    const stream: Untyped = RpcSchema.isStreamSchema(successSchema) ? successSchema : undefined
    const errors = [errorSchema, ...[...middlewares].map(({ error }) => error), ...stream ? [stream.error] : []]
    const results = [
      ...stream
        ? [{ value: undefined }, ...samplesOf(stream.success).map((element) => ({ chunk: [element] }))]
        : samplesOf(successSchema).map((value) => ({ value })),
      ...errors.flatMap((error) => samplesOf(error)).map((problem) => ({ problem }))
    ]
    return [
      ...recordAll("rpc-requests", requests, samplesOf(payloadSchema).map((payload) => ({ tag, payload }))),
      ...results.map((result) => record("rpc-responses", responses, { tag, ...result }, tag))
    ]
  })
}
