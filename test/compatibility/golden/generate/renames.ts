/**
 * The generator refers to modules and exports by their names in release 0.1.0. This module translates those names for
 * later releases.
 */
import type { Load } from "./source.ts"

/** For each module of 0.1.0, its path in later releases. */
const paths: Readonly<Record<string, string>> = {
  "src/access/AccessKey.ts": "src/access/AccessKeyFormat.ts",
  "src/api/rpc/Conversation.ts": "src/api/rpc/StreamProtocol.ts",
  "src/api/rpc/Frames.ts": "src/api/rpc/Wire.ts",
  "src/api/rpc/KeyPreamble.ts": "src/api/rpc/Wire.ts",
  "src/api/rpc/Packed.ts": "src/api/rpc/BatchCodec.ts",
  "src/node/Transport.ts": "src/transport/Transport.ts",
  "src/node/keys/FoundedClosed.ts": "src/node/SecureBootstrap.ts",
  "src/node/peers/PeerMessage.ts": "src/transport/PeerMessage.ts",
  "src/node/transport/Frame.ts": "src/transport/Frame.ts",
  "src/node/transport/Preamble.ts": "src/transport/Preamble.ts",
  "src/node/transport/Protocol.ts": "src/transport/ProtocolVersions.ts",
  "src/older/api/KnownWords.ts": "src/older/api/EnumOptInHeader.ts",
  "src/server/cluster/SessionIds.ts": "src/server/locks/SessionIds.ts",
  "src/server/cluster/ValueBytes.ts": "src/server/locks/BinaryValueEncoding.ts",
  "src/server/etcd/Leases.ts": "src/ports/etcd/LeaseIds.ts",
  "src/server/redis/Keyspace.ts": "src/ports/redis/TransactionView.ts",
  "src/server/redis/Looking.ts": "src/ports/redis/LockBackend.ts"
}

/** For each export of 0.1.0, its name in later releases. */
const names: Readonly<Record<string, string>> = {
  AccessAnswer: "AccessQueryResult",
  LockAnswer: "LockQueryResult",
  beyond: "extensionCodec",
  claimKey: "queueKey",
  conversationPreamble: "streamPreamble",
  hashPrefix: "sessionPrefix",
  latestWords: "requestHeaders",
  mint: "newClusterIdOf",
  textFor: "encodeValue"
}

export const withOriginalNames = (load: Load): Load => async (path) => {
  const module = await load(path) ?? (path in paths ? await load(paths[path]!) : undefined)
  const renamed = Object.entries(names).filter(([, name]) => module?.[name] !== undefined)
  return module && { ...Object.fromEntries(renamed.map(([original, name]) => [original, module[name]])), ...module }
}
