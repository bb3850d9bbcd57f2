/** What RPC clients with an identity token report when the node cannot download the issuer's signing keys. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { RpcSerialization } from "effect/rpc"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Wire from "../../../src/api/rpc/Wire.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { CurrentCredentials } from "../../../src/client/transport/Credentials.ts"
import * as StreamProtocolClient from "../../../src/client/transport/StreamProtocolClient.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import { holdfastWith } from "../../cli/support/running.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as MockIssuer from "./MockIssuer.ts"

it.live("When a node does not trust the issuer's CA, the library's connection and the commands name the cause", () =>
  Effect.gen(function*() {
    const issuer = yield* MockIssuer.start
    const { certificate, pin, privateKey } = newKey([])
    const files = yield* tempDir
    const [clusterKeyFile, caFile] = [join(files, "cluster.pem"), join(files, "ca.crt")]
    writeFileSync(clusterKeyFile, format([{ certificate, pin, privateKey }]))
    writeFileSync(caFile, certificate)
    const { rpc } = yield* RealNode.start(yield* tempDir, { clusterKeyFile, oidcIssuers: issuer.url })
    const key = yield* issuer.sign()
    const cause = `This node cannot download the signing keys of the issuer ${issuer.url}: see its log.`

    const link = yield* Effect.provideService(
      StreamProtocolClient.open({ host: "127.0.0.1", port: Number(rpc.split(":")[1]) }, () => {}),
      CurrentCredentials,
      Effect.succeed([{ pin, key, own: null }])
    )
    assert.include(yield* Effect.flip(link.ready), cause)

    const env = { HOLDFAST_KEY: key, HOLDFAST_CA_FILE: caFile }
    for (const args of [["key", "whoami", `--nodes=${rpc}`], ["run", `--nodes=${rpc}`, "jobs/a", "--", "true"]]) {
      const { code, stderr } = yield* holdfastWith(env, ...args)
      assert.include(stderr, cause)
      assert.strictEqual(code, 69)
    }
  }))

it.effect("A rejection that arrives byte by byte is reported whole, without control characters", () =>
  Effect.gen(function*() {
    const parser = (yield* RpcSerialization.RpcSerialization).makeUnsafe()
    const bytes = [...Wire.preamble, ...Wire.encodeRejection("no\u001b keys")].map((byte) => Uint8Array.of(byte))
    for (const byte of bytes.slice(0, -1)) assert.deepStrictEqual(parser.decode(byte), [])
    assert.throws(() => parser.decode(bytes.at(-1)!), "no? keys")
  }).pipe(Effect.provide(Wire.layerSerialization(1024))))
