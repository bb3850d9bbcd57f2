/**
 * Fixtures for the names that a release computes and then stores or sends: session hashes, the lock names of the Redis
 * and etcd ports, access keys and preambles.
 */
import { Redacted, Result } from "effect"
import type { Derivation } from "../Fixture.ts"
import type { Load, Untyped } from "./source.ts"

export const nameFixtures = async (load: Load): Promise<ReadonlyArray<Derivation>> =>
  (await Promise.all([preambles, credentials, ports].map((make) => make(load)))).flat()

const derive = (
  name: string,
  compute: (...input: Array<string>) => unknown,
  ...inputs: ReadonlyArray<ReadonlyArray<string>>
): ReadonlyArray<Derivation> => inputs.map((input) => ({ name, input, output: String(compute(...input)) }))

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex")

const preambles = async (load: Load): Promise<ReadonlyArray<Derivation>> => {
  const { agree, encodePreamble } = await load("src/node/transport/Preamble.ts")
  const { ourVersions } = await load("src/node/transport/Protocol.ts")
  const { conversationPreamble: client, preamble } = await load("src/api/rpc/Wire.ts")
  const { framed } = await load("src/api/rpc/Frames.ts")
  const peer = hex(encodePreamble(ourVersions))
  return [
    ...derive("peer preamble", () => peer, [`${ourVersions.oldest}`, `${ourVersions.newest}`]),
    ...derive("peer version agreed", () => agree(ourVersions, ourVersions), [peer]),
    ...derive("rpc preamble", () => hex(preamble), []),
    ...typeof client === "function"
      ? derive("client preamble", (version) => hex(client(Number(version))), ["1"], ["2"])
      : derive("client preamble", () => hex(client), ["1"]),
    ...derive("client frame", (body) => hex(framed(Buffer.from(body, "hex"))), [""], ["0001feff"])
  ]
}

const credentials = async (load: Load): Promise<ReadonlyArray<Derivation>> => {
  const AccessKey = await load("src/access/AccessKey.ts")
  if (AccessKey === undefined) return []
  const { hashOf } = await load("src/server/cluster/SessionIds.ts")
  const { encodeKey } = await load("src/api/rpc/KeyPreamble.ts")
  const { latestWords } = await load("src/older/api/KnownWords.ts") ?? await load("src/api/rpc/KnownWords.ts") ??
    await load("src/api/rpc/NodeRpcs.ts")
  const { mint } = await load("src/node/keys/FoundedClosed.ts")
  const [id, secret, pin] = ["c2Vzc2lvbi0xMjM0NTY3OA", "01".repeat(16), "ab".repeat(16)]
  const key = AccessKey.format({ secret, pin })
  const sessionHash = (id: string, account: string) => hashOf(Redacted.make(id), account || null)
  return [
    ...derive("session hash", sessionHash, [id, ""], [id, "billing"], [`billing\0${id}`, ""]),
    ...derive(
      "access key",
      (secret, pin) => AccessKey.format({ secret, pin: pin || null }),
      [secret, pin],
      [secret, ""]
    ),
    ...derive("access key hash", (text) => AccessKey.hashOf(Result.getOrThrow(AccessKey.parse(text))), [key]),
    ...derive("client key preamble", (text) => hex(encodeKey(text)), [key]),
    ...derive("rpc headers", () => JSON.stringify(latestWords), []),
    ...derive("id of a cluster bootstrapped with a key", (random) => mint(random, true), ["c0ffee"])
  ]
}

const ports = async (load: Load): Promise<ReadonlyArray<Derivation>> => {
  const leases = await load("src/server/etcd/Leases.ts")
  if (leases === undefined) return []
  // Release 0.2.0 moved functions between these two modules.
  const etcd = { ...leases, ...await load("src/server/etcd/Keys.ts") }
  const { Keyspace, TransactionView } = await load("src/server/redis/Keyspace.ts")
  const { hashPrefix } = await load("src/server/redis/Looking.ts")
  const { textFor } = await load("src/server/cluster/ValueBytes.ts")
  const lease = 0x5a4f_c2ef_0123_4567n
  const session = (lease: string, account: string) => etcd.sessionOf(BigInt(lease), account || null)
  const values = ["c3a9", "00ff", hex(Buffer.from("base64:"))]
  const redisKeys = [["0", "jobs"], ["2", "jobs"], ["15", "a:b"], ["2", "holdfast:token:jobs"], ["0", "\xc3\xa9"]]
  const lockName = (database: string, key: string): string =>
    TransactionView === undefined
      ? redisLockName(Keyspace, database, key)
      : new Keyspace(new TransactionView(new Map()), Number(database)).lockBehind(key)
  return [
    ...derive("lock value", (bytes) => textFor(Buffer.from(bytes, "hex")), ...values.map((value) => [value])),
    ...derive("redis lock name", lockName, ...redisKeys),
    ...derive("redis session prefix", () => hashPrefix, []),
    ...derive("etcd session", session, [`${lease}`, ""], [`${lease}`, "billing"]),
    ...derive("etcd owner", etcd.ownerOf, [session(`${lease}`, "")]),
    ...derive("etcd claim key", (lock, lease) => etcd.claimKey(lock, BigInt(lease)), ["jobs", `${lease}`])
  ]
}

const redisLockName = (Keyspace: Untyped, database: string, key: string): string => {
  let lockName = ""
  const lookUp = (name: string): null => {
    lockName = name
    return null
  }
  new Keyspace({ get: lookUp, tokenOf: lookUp }, Number(database)).value(key)
  return lockName
}
