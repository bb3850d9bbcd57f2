/**
 * Connects the fixtures to the current source. When a codec moves or changes its signature, adapt this file: the
 * fixtures never change.
 */
import { Effect, Redacted, Result } from "effect"
import * as AccessKeyFormat from "../../../src/access/AccessKeyFormat.ts"
import * as BatchCodec from "../../../src/api/rpc/BatchCodec.ts"
import { NodeRpcs } from "../../../src/api/rpc/NodeRpcs.ts"
import { encodeKey, framed, layerSerialization, preamble, streamPreamble } from "../../../src/api/rpc/Wire.ts"
import * as Codec from "../../../src/node/codec/Codec.ts"
import { LockStore } from "../../../src/node/LockStore.ts"
import * as SecureBootstrap from "../../../src/node/SecureBootstrap.ts"
import * as EtcdLeases from "../../../src/ports/etcd/LeaseIds.ts"
import { sessionPrefix } from "../../../src/ports/redis/LockBackend.ts"
import { Keyspace, TransactionView } from "../../../src/ports/redis/TransactionView.ts"
import { encodeValue } from "../../../src/server/locks/BinaryValueEncoding.ts"
import * as SessionIds from "../../../src/server/locks/SessionIds.ts"
import { decodeFrame, encodeFrame } from "../../../src/transport/Frame.ts"
import { agree, decodePreamble, encodePreamble } from "../../../src/transport/Preamble.ts"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { RpcCodec } from "./RpcCodec.ts"
import { snapshotCodec } from "./SnapshotCodec.ts"

export interface Subject {
  readonly decode: (bytes: Uint8Array, call?: string) => unknown
  /** Encodes the result of `decode`. Absent for a format that is read but no longer written. */
  readonly encode?: (value: never) => Uint8Array
  /** Converts the result of `decode` to the value in the fixture, if they differ. */
  readonly inspect?: (value: never) => unknown
}

/**
 * Properties of decoded values that were renamed in the source, from the released name to the current ones. An entry
 * here does not excuse different bytes: a schema field also needs `withWireName`.
 */
export const renamedProperties: Readonly<Record<string, ReadonlyArray<string>>> = {
  atMostMillis: ["atMostMs"],
  expiresInMillis: ["expiresInMs"],
  hearing: ["notifiableTokens"],
  heldMillis: ["heldMs"],
  holdEndsInMillis: ["holdEndsInMs"],
  lockDelayLeftMillis: ["lockDelayLeftMs"],
  lockDelayMillis: ["lockDelayMs"],
  maxHoldMillis: ["maxHoldMs"],
  mint: ["implicitSession"],
  room: ["memoryLimit"],
  tells: ["repeatsNotice"],
  ttlMillis: ["ttlMs"],
  typicalHoldMillis: ["typicalHoldMs"],
  unheard: ["versionUnknown"],
  waitEndsInMillis: ["waitEndsInMs"],
  waitMillis: ["waitMs"],
  waitedMillis: ["waitedMs"],
  wish: ["params"],
  estimateMillis: ["estimatedWaitMs", "waitMs"]
}

const lockSnapshot = snapshotCodec(() => Effect.runSync(Effect.provide(LockStore, LockStore.layer)))
const rpc = new RpcCodec({ calls: NodeRpcs.requests, serialization: layerSerialization(1_000_000), preamble })

export const subjects: Readonly<Record<string, Subject>> = {
  "entry-1": { decode: Codec.batch.decode },
  "entry-3": { decode: Codec.batch.decode },
  "entry-4": { decode: Codec.batch.decode },
  "entry-5": { decode: Codec.batch.decode },
  "entry-6": { decode: Codec.batch.decode },
  "entry-7": { decode: Codec.batch.decode },
  "entry-8": { decode: Codec.batch.decode },
  "entry-9": Codec.batch,
  "lock-snapshot-2": lockSnapshot,
  "lock-snapshot-3": lockSnapshot,
  "lock-snapshot-4": lockSnapshot,
  "lock-snapshot-5": lockSnapshot,
  "lock-snapshot-6": lockSnapshot,
  "access-table": Codec.accessState,
  "peer-8": { decode: (bytes) => Result.getOrThrow(decodeFrame(bytes)), encode: encodeFrame },
  "forwarded-commands": Codec.command,
  "forwarded-queries": Codec.query,
  "forwarded-outcomes": Codec.outcome,
  "client-operations": BatchCodec.batch,
  "client-outcomes": BatchCodec.outcomes,
  "rpc-requests": rpc.requests,
  "rpc-responses": rpc.responses
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex")

const redisLockName = (database: string, key: string): string =>
  new Keyspace(new TransactionView(new Map()), Number(database)).lockBehind(key)

/** Names that only a release before the oldest supported one reads. None of them is stored. */
export const retiredDerivations: ReadonlyArray<string> = ["rpc headers"]

/** The functions that compute derived names. An empty account stands for a client without an access key. */
export const derivations: Readonly<Record<string, (...input: Array<string>) => string>> = {
  "session hash": (id, account) => SessionIds.hashOf(Redacted.make(id), account || null),
  "access key": (secret, pin) => AccessKeyFormat.format({ secret, pin: pin || null }),
  "access key hash": (key) => AccessKeyFormat.hashOf(Result.getOrThrow(AccessKeyFormat.parse(key))),
  "id of a cluster bootstrapped with a key": (random) => SecureBootstrap.newClusterIdOf(random, true),
  "lock value": (bytes) => encodeValue(Buffer.from(bytes, "hex")),
  "redis lock name": redisLockName,
  "redis session prefix": () => sessionPrefix,
  "etcd session": (lease, account) => EtcdLeases.sessionOf(BigInt(lease), account || null),
  "etcd owner": (session) => EtcdLeases.ownerOf(session as never),
  "etcd claim key": (lock, lease) => EtcdLeases.queueKey(lock, BigInt(lease)).toString(),
  "peer preamble": (oldest, newest) => hex(encodePreamble({ oldest: Number(oldest), newest: Number(newest) })),
  "peer version agreed": (bytes) =>
    String(agree(ourVersions, Result.getOrThrow(decodePreamble(Buffer.from(bytes, "hex"))))),
  "rpc preamble": () => hex(preamble),
  "client preamble": (version) => hex(streamPreamble(Number(version))),
  "client key preamble": (key) => hex(encodeKey(key)),
  "client frame": (body) => hex(framed(Buffer.from(body, "hex")))
}
