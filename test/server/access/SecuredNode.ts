/**
 * A real in-process node with authentication enabled. It has secret data, a key for each permission, and invalid keys.
 */
import { Context, Effect, Layer, Option, Redacted } from "effect"
import { randomBytes } from "node:crypto"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { format as formatKey, make as makeKey } from "../../../src/access/AccessKeyFormat.ts"
import { type HostAndPort, parseAddress } from "../../../src/api/Address.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { type Credentials, CurrentCredentials } from "../../../src/client/transport/Credentials.ts"
import { type ApiClient, makeApiClient } from "../../../src/client/transport/HttpOperations.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import type { Operation, Requirement } from "../../../src/server/access/RequiredPermissions.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import { tempDir } from "../../support/TempDir.ts"
import { rights } from "./SamplePermissions.ts"

export interface Result {
  readonly refusal: "Unauthenticated" | "Forbidden" | null
  /** The node's complete response. */
  readonly said: string
}

/** One request at one port of the node. */
export interface Probe {
  /** The operation; null if it is public. */
  readonly does: Operation | null
  readonly ask: (key: string | null) => Effect.Effect<Result>
}

export type Probes = Readonly<Record<string, Probe>>

export const toResult = ([refusal, said]: readonly [tag: unknown, said: string]): Result => ({
  refusal: refusal === "Unauthenticated" || refusal === "Forbidden" ? refusal : null,
  said
})

export class SecuredNode extends Context.Service<SecuredNode, {
  readonly at: RealNode.RealNode["Service"]
  readonly rpc: HostAndPort
  /** The pin of the cluster key. */
  readonly pin: string
  /** A client with the cluster key. */
  readonly operator: ApiClient
  /** For each permission, the key of an account that has only that one. */
  readonly keys: ReadonlyMap<string, string>
  /** Another account's session, which holds `jobs/a` with token 1. */
  readonly session: string
  readonly wrongKey: string
  readonly revokedKey: string
}>()("test/server/access/SecuredNode") {
  static readonly layer = Layer.effect(SecuredNode, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const key = newKey([])
  const clusterKeyFile = join(yield* tempDir, "cluster.pem")
  writeFileSync(clusterKeyFile, format([key]))
  const at = yield* RealNode.start(yield* tempDir, { clusterKeyFile })
  const own = { key: key.privateKey, cert: key.certificate }
  const clientWith = (proof: Omit<Credentials, "pin">) =>
    Effect.provideService(
      makeApiClient(`https://${at.http}`),
      CurrentCredentials,
      Effect.succeed([{ pin: key.pin, ...proof }])
    )
  const operator = yield* clientWith({ key: null, own })
  const keyFor = (account: string, ...may: ReadonlyArray<string>) =>
    Effect.map(operator.access.makeKey({ payload: { account, may } }), (made) => made.key)

  const holder = yield* clientWith({ key: yield* keyFor("unseen-account", "acquire:*"), own: null })
  const { session } = yield* holder.sessions.open({ payload: { ttlMs: 60_000, label: "unseen-label" } })
  for (const name of ["jobs/a", "unseen-lock"]) {
    const noWait = { session, value: "unseen-value", owner: "unseen-owner" } as const
    const more = { mode: "exclusive", permits: 1, waitMs: 0, lockDelayMs: 0 } as const
    yield* holder.locks.acquireNamed({ payload: { name, ...noWait, ...more } })
  }
  const needed = new Set<string>(
    Object.values<readonly [string, string]>(rights).flat().filter((right) => right !== "")
  )
  const keys = new Map<string, string>()
  for (const right of needed) keys.set(right, yield* keyFor(`account${keys.size}`, right))
  const revokedKey = yield* keyFor("former", "admin")
  yield* operator.access.revoke({ params: { account: "former" }, query: {} })
  const wrongKey = formatKey(makeKey(randomBytes(16), key.pin))
  const rpc = Option.getOrThrow(parseAddress(at.rpc))
  return SecuredNode.of({
    at,
    rpc,
    pin: key.pin,
    operator,
    keys,
    session: Redacted.value(session),
    wrongKey,
    revokedKey
  })
}).pipe(Effect.orDie)

/** Runs an effect as a Holdfast client with this key, or without one. */
export const proofsBy = ({ pin }: SecuredNode["Service"], key: string | null) =>
  Effect.provideService(CurrentCredentials, Effect.succeed(key === null ? [] : [{ pin, key, own: null }]))

/** Each kind of key, for an operation that requires the given permission. Undefined if no such key can exist. */
export const kinds: Readonly<
  Record<string, (node: SecuredNode["Service"], right: Requirement) => string | null | undefined>
> = {
  "no key": () => null,
  "a wrong key": ({ wrongKey }) => wrongKey,
  "a revoked key": ({ revokedKey }) => revokedKey,
  "a key without the right": ({ keys }, right) => keys.get(rights[right][1]),
  "the right key": ({ keys }, right) => right === "cluster key" ? undefined : keys.get(rights[right][0])
}
