/**
 * Generates lease IDs and derives session hashes, owner IDs and keys from them. The derived values are stored in the
 * Raft log, so changing a derivation would orphan held locks.
 */
import { Effect } from "effect"
import type { SecureRandom } from "effect/crypto"
import { hash } from "node:crypto"
import { SessionHash } from "../../lock/Identifiers.ts"

/** Lease IDs are at least this large, so they cannot be mistaken for revisions. */
export const leaseMin = 1n << 62n

export const randomLease = (random: SecureRandom.SecureRandom["Service"]): Effect.Effect<bigint> =>
  Effect.map(random.randomBytes(8), (bytes) => BigInt.asUintN(62, Buffer.from(bytes).readBigUInt64BE()) + leaseMin)

/** A prefix for hashed lease IDs. UTF-8 never contains this byte, so the hash cannot match any other session ID's. */
const marker = Buffer.from([0xff])

/** Derives a lease's session hash. The hash includes the account, so other accounts cannot use the lease. */
export const sessionOf = (lease: bigint, account: string | null): SessionHash => {
  if (latest?.lease !== lease || latest.account !== account) {
    const session = hash("sha256", Buffer.concat([marker, Buffer.from(`${account ?? ""}\0${lease}`)]), "base64url")
    latest = { lease, account, session: SessionHash.make(session) }
  }
  return latest.session
}

/** The mutex recipe names its lease three times in one transaction. */
let latest: { readonly lease: bigint; readonly account: string | null; readonly session: SessionHash } | undefined

/** Derives the owner ID for a key in a lock's queue. The ID distinguishes leases without revealing the lease ID. */
export const ownerOf = (session: SessionHash): string => `lease ${hash("sha256", session, "hex").slice(0, 8)}`

/** Derives the owner ID for a plain key, which is itself a lock name and not an entry in a lock's queue. */
export const plainOwnerOf = (session: SessionHash): string => `etcd ${hash("sha256", session, "hex").slice(0, 12)}`

export const queueKey = (lock: string, lease: bigint): Buffer => Buffer.from(`${lock}/${lease.toString(16)}`)

/** Parses a key's last segment as a lease ID, or returns null. Go clients use hexadecimal; npm's `etcd3`, decimal. */
export const parseLease = (segment: string): bigint | null => {
  const isHex = /^[4-7][0-9a-f]{15}$/i.test(segment)
  const id = isHex ? BigInt(`0x${segment}`) : /^\d{19}$/.test(segment) ? BigInt(segment) : 0n
  return id >= leaseMin && id < 1n << 63n ? id : null
}
