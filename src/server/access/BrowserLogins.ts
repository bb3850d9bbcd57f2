/**
 * Browser logins. A browser cannot add headers to some requests, so it gets a cookie that replaces the access key for
 * twelve hours.
 *
 * The cookie identifies the account and the access key. Every request looks up that key, so revoking the key
 * invalidates the cookie.
 *
 * The cookie is signed with two secrets: the access key's hash and the cluster key. Every node has both, and can verify
 * a cookie without storing it. The cluster key is not part of the replicated state, so a stolen backup is not enough to
 * forge a cookie.
 */
import { Clock, Context, Effect, Layer } from "effect"
import { Buffer } from "node:buffer"
import { createHmac, timingSafeEqual } from "node:crypto"
import { idOf } from "../../access/AccessState.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { ClusterKeys } from "../../transport/keys/ClusterKeys.ts"

export const loginMillis = 12 * 60 * 60 * 1_000

export class Logins extends Context.Service<Logins, {
  /** Issues a login cookie for the access key with the given hash. Returns null if the key is unknown. */
  readonly begin: (key: string) => Effect.Effect<string | null>
  /** Returns the hash of the access key that a login cookie represents, or null if the cookie is expired or invalid. */
  readonly keyOf: (cookie: string) => Effect.Effect<string | null>
}>()("server/access/Logins") {
  static readonly layer = Layer.effect(Logins, Effect.suspend(() => make))
}

/**
 * The cookie signing secret for a node without a cluster key. It is empty, so the signature depends only on the access
 * key's hash.
 */
const noSecrets = Effect.succeed([""])

const make = Effect.gen(function*() {
  const { access } = yield* RaftNode
  const clock = yield* Clock.Clock
  const clusterKeys = yield* ClusterKeys
  const secrets = clusterKeys === null
    ? noSecrets
    : Effect.map(clusterKeys, (keys) => keys.map(({ privateKey }) => privateKey))
  const sign = (secret: string, key: string, login: string) =>
    createHmac("sha256", secret + key).update(login).digest("base64url")

  return Logins.of({
    begin: (key) =>
      Effect.map(secrets, ([secret = ""]) => {
        const holder = access().holderOf(key)
        if (holder === undefined) return null
        const account = Buffer.from(holder.account.name).toString("base64url")
        const login = `${account}.${idOf(holder.key)}.${clock.currentTimeMillisUnsafe() + loginMillis}`
        return `${login}.${sign(secret, key, login)}`
      }),
    keyOf: (cookie) => {
      const [, login = "", account = "", id, until, signature = ""] = shape.exec(cookie) ?? []
      if (!(Number(until) > clock.currentTimeMillisUnsafe())) return Effect.succeed(null)
      const keys = access().account(Buffer.from(account, "base64url").toString())?.keys ?? []
      return Effect.map(secrets, (all) => {
        const isSigned = (key: string) => all.some((secret) => isSame(sign(secret, key, login), signature))
        return keys.find((key) => idOf(key) === id && isSigned(key.hash))?.hash ?? null
      })
    }
  })
})

const shape = /^(([\w-]+)\.([0-9a-f]{8})\.(\d+))\.([\w-]{43})$/

const isSame = (left: string, right: string): boolean => timingSafeEqual(Buffer.from(left), Buffer.from(right))
