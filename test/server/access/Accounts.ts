/** Fixtures for an in-memory node with accounts. Each account's key hash equals its name. */
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, CurrentCaller, noCredentials } from "../../../src/server/access/Caller.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"

export const live = Layer.merge(ClusterLocks.layer, Guard.layer).pipe(
  Layer.provideMerge(MemoryNode.layer),
  Layer.provideMerge(serverDefaults),
  Layer.provide(SecureRandom.layerWebCrypto)
)

type Case = { [Tag in AccessCommand["_tag"]]: Omit<Extract<AccessCommand, { _tag: Tag }>, "by" | "from" | "request"> }[
  AccessCommand["_tag"]
]

export const change = (asked: Case, by = "operator") =>
  Effect.flatMap(
    RaftNode,
    (node) => node.changeAccess((request) => ({ ...asked, request, by, from: "" }) as AccessCommand)
  )

export const accountWith = (account: string, ...may: ReadonlyArray<string>) =>
  change({ _tag: "MakeKey", account, may, hash: account, endsAt: null })

export const withKey = (key: string): Caller => ({ ...noCredentials, key, isPrivate: true })

export const operator: Caller = { ...noCredentials, isOperator: true }

export const as = (caller: Caller) => <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.provideService(effect, CurrentCaller, caller)

export const tagOf = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.match(effect, { onSuccess: () => "done", onFailure: ({ _tag }) => _tag })

/** The lock service as the ports get it. */
export { make as guarded } from "../../../src/server/access/GuardedLocks.ts"

/** An exclusive acquire that does not wait. */
export const noWait = { owner: "", mode: "exclusive", permits: 1, waitMs: 0, lockDelayMs: 0 } as const
