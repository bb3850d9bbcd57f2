/**
 * A client that has an identity token and a CA in its environment verifies every node. With only a CA, it warns.
 */
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, Logger, Stream } from "effect"
import { TestConsole } from "effect/testing"
import { rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { credentialsFromEnv } from "../../src/cli/requests/CliCredentials.ts"
import { withEnvironmentKey } from "../../src/client/transport/AccessKeyFromEnv.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import { type Credentials, CurrentCredentials } from "../../src/client/transport/Credentials.ts"
import { unverifiedWarning } from "../../src/client/transport/TrustRoots.ts"
import { tempDir } from "../support/TempDir.ts"

const { certificate, pin } = newKey([])

const token = [{ alg: "RS256" }, { sub: "worker" }, "signature"]
  .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".")

/** A transport to a node that accepts anyone. It records the first credentials of each connection and watch. */
const start = Effect.fnUntraced(function*(address: string, hasToken: boolean) {
  const files = yield* tempDir
  const [caFile, tokenFile] = [join(files, "ca.crt"), join(files, "token")]
  writeFileSync(caFile, certificate)
  writeFileSync(tokenFile, token)
  const used: Array<Credentials | undefined> = []
  const warnings: Array<unknown> = []
  const record = Effect.map(Effect.orDie(Effect.flatten(CurrentCredentials)), ([first]) => void used.push(first))
  const open = Layer.succeed(ClientTransport, {
    nodes: [address],
    followsLeader: false,
    connect: () => Effect.as(record, { address, send: () => Effect.void, ended: Effect.never }),
    watch: () => Stream.fromEffectDrain(record)
  })
  const env = { HOLDFAST_CA_FILE: caFile, ...(hasToken && { HOLDFAST_KEY_FILE: tokenFile }) }
  const inEnvironment = Effect.provide([
    ConfigProvider.layer(ConfigProvider.fromEnv({ env })),
    Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])
  ])
  const { connect, watch } = yield* Effect.provide(ClientTransport, withEnvironmentKey(open))
  return {
    used,
    warnings,
    tokenFile,
    connect: inEnvironment(connect(address, () => {})),
    watch: inEnvironment(Stream.runDrain(watch("")))
  }
})

describe("A client with an identity token and a CA", () => {
  it.effect.each(["127.0.0.1:7081", "https://127.0.0.1:8081"])(
    "the client verifies %s, and does not connect while the token file is missing",
    (address) =>
      Effect.gen(function*() {
        const { connect, tokenFile, used, warnings, watch } = yield* start(address, true)
        yield* Effect.andThen(connect, watch)
        rmSync(tokenFile)
        yield* Effect.flip(connect)
        assert.deepStrictEqual(used.map((one) => [one?.pin, one?.key]), [[pin, token], [pin, token]])
        assert.isEmpty(warnings)
      })
  )

  it.effect("the client does not connect to an http:// URL", () =>
    Effect.gen(function*() {
      const { connect, used, watch } = yield* start("http://127.0.0.1:8081", true)
      assert.include((yield* Effect.flip(connect)).why, "use an https:// URL")
      assert.include((yield* Effect.flip(watch)).message, "use an https:// URL")
      assert.isEmpty(used)
    }))
})

describe("A client whose key file has never been readable", () => {
  it.effect("the client connects only once the file exists", () =>
    Effect.gen(function*() {
      const { connect, tokenFile, used } = yield* start("127.0.0.1:7081", true)
      rmSync(tokenFile)
      assert.include((yield* Effect.flip(connect)).why, `${tokenFile} cannot be read`)
      writeFileSync(tokenFile, token)
      yield* connect
      assert.deepStrictEqual(used.map((one) => one?.key), [token])
    }))
})

describe("A client with only a CA", () => {
  it.effect.each([["127.0.0.1:7081", 1], ["http://127.0.0.1:8081", 1], ["https://127.0.0.1:8081", 0]] as const)(
    "the client connects, and warns once if there is no TLS: %j",
    ([address, count]) =>
      Effect.gen(function*() {
        const { connect, warnings } = yield* start(address, false)
        yield* Effect.andThen(connect, connect)
        assert.deepStrictEqual(warnings, Array.from({ length: count }, () => unverifiedWarning))
      })
  )

  it.effect("the client connects and warns if its key file is empty", () =>
    Effect.gen(function*() {
      const { connect, tokenFile, warnings } = yield* start("127.0.0.1:7081", true)
      writeFileSync(tokenFile, "")
      yield* connect
      assert.deepStrictEqual(warnings, [unverifiedWarning])
    }))

  it.effect("a command warns once", () =>
    Effect.gen(function*() {
      const lookup = credentialsFromEnv({ HOLDFAST_CA_FILE: "ca.crt" })
      assert.isEmpty(yield* Effect.andThen(lookup, lookup))
      assert.deepStrictEqual(yield* TestConsole.errorLines, [`holdfast: ${unverifiedWarning}`])
    }))
})
