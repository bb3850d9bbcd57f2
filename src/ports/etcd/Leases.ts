/**
 * Lease IDs, and the session hashes, owners and keys that are derived from them. These names are stored in the log, so
 * a change would strand held locks.
 */
import { Effect } from "effect"
import type { SecureRandom } from "effect/crypto"
import { hash } from "node:crypto"
import { SessionHash } from "../../lock/Identifiers.ts"

/** Lease IDs are at least this large, so they cannot be mistaken for revisions. */
export const leaseMin = 1n << 62n

export const randomLease = (random: SecureRandom.SecureRandom["Service"]): Effect.Effect<bigint> =>
  Effect.map(random.randomBytes(8), (bytes) => BigInt.asUintN(62, Buffer.from(bytes).readBigUInt64BE()) + leaseMin)

/** UTF-8 never contains this byte, so no session ID of another protocol has the same hash. */
const marker = Buffer.from([0xff])

/** A lease works only for the account to which it was granted. */
export const sessionOf = (lease: bigint, account: string | null): SessionHash =>
  SessionHash.make(hash("sha256", Buffer.concat([marker, Buffer.from(`${account ?? ""}\0${lease}`)]), "base64url"))

/** The owner of a claim in a queue. It distinguishes leases without revealing them. */
export const ownerOf = (session: SessionHash): string => `lease ${hash("sha256", session, "hex").slice(0, 8)}`

/** The owner of a plain key. */
export const plainOwnerOf = (session: SessionHash): string => `etcd ${hash("sha256", session, "hex").slice(0, 12)}`

export const queueKey = (lock: string, lease: bigint): Buffer => Buffer.from(`${lock}/${lease.toString(16)}`)

/** The lease ID that a key's last segment may be. Go writes it in hexadecimal, and npm's `etcd3` in decimal. */
export const parseLease = (segment: string): bigint | null => {
  const isHex = /^[4-7][0-9a-f]{15}$/i.test(segment)
  const id = isHex ? BigInt(`0x${segment}`) : /^\d{19}$/.test(segment) ? BigInt(segment) : 0n
  return id >= leaseMin && id < 1n << 63n ? id : null
}
