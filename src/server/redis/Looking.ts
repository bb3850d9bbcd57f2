/**
 * What a client of the Redis port is shown of a lock. The hash of a session never leaves the node: who had it could
 * act as the holder.
 */
import { Effect } from "effect"
import type { HolderInside } from "../../lock/LockView.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { isOpenTo, recordedFor } from "../cluster/SessionIds.ts"
import { bytesIn } from "../cluster/ValueBytes.ts"
import { Locks } from "../Locks.ts"
import type { Client } from "./Client.ts"
import type { Held, Seen } from "./TransactionView.ts"

/** The hashes of this port's sessions begin so. No id that a client sends over HTTP or RPC has such a hash. */
export const hashPrefix = "redis/"

export const makeLook = Effect.gen(function*() {
  const locks = yield* Locks
  const node = yield* RaftNode

  const seenBy = (
    { caller }: Client,
    { account, expires, expiresInMs, session, token, value = "" }: HolderInside
  ): Held => {
    const isOfRedis = session.startsWith(hashPrefix)
    return {
      token,
      value: isOfRedis ? bytesIn(value).toString("latin1") : `holdfast:${token}`,
      expiresInMs: expires === "never" ? null : expiresInMs,
      session: isOfRedis && isOpenTo(account, recordedFor(node, caller)?.account) ? session : null
    }
  }

  /** Nobody may hold the lock at this moment, and yet somebody else comes first. */
  const promised = (name: string) =>
    Effect.map(
      locks.get(name, "linearizable"),
      ({ holders, lockDelayLeftMs, queueLength }): Seen =>
        holders.length + lockDelayLeftMs + queueLength === 0
          ? "free"
          : { token: 0, value: "holdfast:0", expiresInMs: lockDelayLeftMs, session: null }
    )

  return {
    /** `wasTaken` if the client could not take it. */
    look: (client: Client, name: string, wasTaken: boolean) =>
      Effect.flatMap(locks.holders(name, "linearizable"), ([holder]) => {
        if (holder !== undefined) return Effect.succeed(seenBy(client, holder))
        return wasTaken ? promised(name) : Effect.succeed<Seen>("free")
      }),
    /** What this node has applied, which may be outdated. */
    lookHere: (client: Client, name: string) =>
      Effect.map(
        locks.holders(name, "stale"),
        ([holder]): Seen => holder === undefined ? "free" : seenBy(client, holder)
      )
  }
})
