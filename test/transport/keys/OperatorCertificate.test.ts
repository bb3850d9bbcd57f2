/**
 * Tests an operator-supplied certificate: which files a node accepts, and what it does when they change.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { TestClock } from "effect/testing"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { certificateFiles, parse } from "../../../src/transport/keys/OperatorCertificate.ts"
import { FileStates, open, ReloadRequested, watch } from "../../../src/transport/keys/WatchedKeyFiles.ts"
import { processDefaults } from "../../support/ProcessDefaults.ts"
import { tempDir } from "../../support/TempDir.ts"
import { untilTrue } from "../../support/Until.ts"
import { makeLogs } from "../Logs.ts"
import { authority } from "./Pki.ts"

const [first, second] = [newKey(["locks.example.com", "*.eu.example.com", "10.0.0.1"]), newKey([])]

describe("A certificate", () => {
  it("a certificate is valid for its DNS names and IP addresses", () => {
    const { expiry, isFor } = Result.getOrThrow(parse(first.certificate + second.certificate, first.privateKey))
    const names = [
      "locks.example.com",
      "a.eu.example.com",
      "10.0.0.1",
      "example.com",
      "b.a.eu.example.com",
      "10.0.0.2",
      "fe80::1%lo",
      ""
    ]
    assert.deepStrictEqual(names.map(isFor), [true, true, true, false, false, false, false, false])
    assert.strictEqual(new Date(expiry.endsAtMillis).getUTCFullYear(), 9999)
  })

  it("a chain expires with its first certificate to expire, and is overdue two weeks earlier", () => {
    const { expiry } = Result.getOrThrow(parse(first.certificate + authority, first.privateKey))
    assert.deepStrictEqual(expiry, {
      what: "CA certificate \"CN=authority\"",
      endsAtMillis: Date.parse("2126-11-29T15:03:23Z"),
      overdueAtMillis: Date.parse("2126-11-15T15:03:23Z")
    })
  })

  it("a certificate may share a file with its key", () => {
    for (const both of [first.certificate + first.privateKey, first.privateKey + first.certificate]) {
      assert.isTrue(Result.getOrThrow(parse(both, both)).isFor("locks.example.com"))
    }
  })

  it.each([
    ["", first.privateKey, "the certificate file contains no complete PEM certificate"],
    [first.certificate.slice(0, 200), first.privateKey, "the certificate file contains no complete PEM certificate"],
    [
      first.certificate + second.certificate.slice(0, 200),
      first.privateKey,
      "the certificate file contains no complete PEM certificate"
    ],
    [
      first.certificate,
      first.privateKey.slice(0, 100),
      "the key file contains no complete, unencrypted PEM private key"
    ],
    [first.certificate, second.privateKey, "the key does not match the certificate"]
  ])("parsing rejects an invalid certificate or private key: case %#", (chain, key, fault) => {
    assert.deepStrictEqual(parse(chain, key), Result.fail(fault))
  })
})

describe("A PEM file", () => {
  it.effect("a PEM file may start with a byte order mark, as Windows editors write it", () =>
    Effect.gen(function*() {
      const [certFile, keyFile] = [join(yield* tempDir, "a.pem"), join(yield* tempDir, "a.key")]
      writeFileSync(certFile, `\uFEFF${first.certificate}`)
      writeFileSync(keyFile, `\uFEFF${first.privateKey.replaceAll("\n", "\r\n")}`)
      assert.isTrue((yield* open(certificateFiles({ certFile, keyFile }))).now().isFor("10.0.0.1"))
    }).pipe(Effect.provide(processDefaults)))
})

describe("A node whose certificate changes", () => {
  it.effect("a node loads a new certificate and key within ten seconds, and ignores a mismatched pair", () =>
    Effect.gen(function*() {
      const folder = yield* tempDir
      const [certFile, keyFile] = [join(folder, "a.pem"), join(folder, "a.key")]
      writeFileSync(certFile, first.certificate)
      writeFileSync(keyFile, first.privateKey)
      const states = yield* FileStates
      const now = yield* watch(certificateFiles({ certFile, keyFile }))
      writeFileSync(certFile, second.certificate)
      yield* advanceUntil(() => states.get("certificate")?.isRefused === true)
      assert.strictEqual(now().chain, first.certificate)
      writeFileSync(keyFile, second.privateKey)
      yield* advanceUntil(() => now().chain === second.certificate)
      assert.isFalse(states.get("certificate")?.isRefused)
    }).pipe(Effect.provide(processDefaults), makeLogs().keep))

  it.live("a node reloads its certificate immediately on request", () =>
    Effect.gen(function*() {
      const folder = yield* tempDir
      const [certFile, keyFile] = [join(folder, "a.pem"), join(folder, "a.key")]
      writeFileSync(certFile, first.certificate)
      writeFileSync(keyFile, first.privateKey)
      const now = yield* Effect.provideService(
        watch(certificateFiles({ certFile, keyFile })),
        ReloadRequested,
        Effect.sleep("20 millis")
      )
      writeFileSync(certFile, second.certificate)
      writeFileSync(keyFile, second.privateKey)
      yield* untilTrue(() => now().chain !== first.certificate)
      assert.strictEqual(now().chain, second.certificate)
    }).pipe(Effect.provide(processDefaults), makeLogs().keep))
})

/**
 * Advances the test clock by the reload interval until `condition` holds. Files are read in real time, so each step
 * also waits briefly.
 */
const advanceUntil = Effect.fnUntraced(function*(condition: () => boolean) {
  while (!condition()) {
    yield* TestClock.adjust("10 seconds")
    yield* Effect.promise(() => new Promise((resolve) => setTimeout(resolve, 5)))
  }
})
