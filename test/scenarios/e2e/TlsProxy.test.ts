/**
 * A client with a key behind a real nginx that terminates TLS, requires a password, and uses TLS 1.2 by default.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Result } from "effect"
import { format, hashOf, make } from "../../../src/access/AccessKeyFormat.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import type { ClientOptions } from "../../../src/client/ClientOptions.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { OwnCertificate, parse } from "../../../src/transport/keys/OperatorCertificate.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import { change } from "../../server/access/Accounts.ts"
import { has } from "../../support/Prerequisite.ts"
import * as Nginx from "../../support/servers/Nginx.ts"
import { until } from "../../support/Until.ts"

const [clusterKey, ofNode, ofProxy] = [newKey([]), newKey(["127.0.0.1"]), newKey(["127.0.0.1"])]
const secret = new Uint8Array(16).fill(7)
const key = format(make(secret, clusterKey.pin))

/** This node reveals nothing to a client without a key. */
const worker = Layer.effectDiscard(
  Effect.orDie(
    change({ _tag: "MakeKey", account: "worker", may: ["acquire:*"], hash: hashOf(make(secret, null)), endsAt: null })
  )
).pipe(Layer.provideMerge(MemoryNode.layer))

const certificate = Result.getOrThrow(parse(ofNode.certificate, ofNode.privateKey, "1.2"))

const node = HttpTestServer.layer({ guard: Guard.layer, node: worker }).pipe(
  Layer.provide([
    Layer.succeed(OwnCertificate, () => certificate),
    Layer.succeed(ClusterKeys, Effect.succeed([clusterKey]))
  ])
)

const withClient = <A, E>(options: ClientOptions, use: (client: LockClient["Service"]) => Effect.Effect<A, E>) =>
  Effect.provide(Effect.flatMap(LockClient, use), Layer.fresh(LockClient.layerHttp(options)))

describe.runIf(has("nginx"))("A client with a key behind nginx with TLS", () => {
  it.live(
    "a client sends its key to a TLS-terminating proxy only if it trusts the proxy's CA",
    () =>
      Effect.gen(function*() {
        const proxy = yield* Nginx.start({
          upstreams: [`127.0.0.1:${yield* HttpTestServer.port}`],
          more: `if ($http_authorization != "Basic ${btoa("ann:secret")}") { return 403; }`,
          tls: ofProxy
        })
        const nodes = [`https://ann:secret@${proxy}`]
        const seen = yield* withClient({ nodes, key, ca: ofProxy.certificate }, (client) => client.get("a"))
        assert.strictEqual(seen.name, "a")
        const rejection = (ca: string | undefined) =>
          Effect.flip(
            withClient({ nodes, key, ca }, (client) => Effect.scoped(client.acquire("a", { wait: "2 seconds" })))
          )
        // A busy machine may need several attempts to get this far.
        const mentionsCa = (ca: string | undefined) =>
          Effect.map(
            rejection(ca),
            (error) => String(error).includes("specify the CA in `ca` or HOLDFAST_CA_FILE") || null
          )
        for (const ca of [undefined, ofNode.certificate]) yield* until("the error asks for the CA", mentionsCa(ca))
      }).pipe(Effect.provide(node)),
    240_000
  )
})
