/**
 * Tests the cluster key file: which files a node accepts, and what it does when the file changes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { X509Certificate } from "node:crypto"
import { rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { curlPin, format, parse } from "../../../src/net/ClusterKeyFile.ts"
import { keyFile } from "../../../src/transport/keys/ClusterKeys.ts"
import { open } from "../../../src/transport/keys/WatchedKeyFiles.ts"
import { processDefaults } from "../../support/ProcessDefaults.ts"
import { tempDir } from "../../support/TempDir.ts"
import { makeLogs } from "../Logs.ts"

const [first, second] = [newKey(["locks.example.com", "10.0.0.1"]), newKey([])]
const whole = format([first, second])

/**
 * Every later release must read a file that an earlier one wrote. This key was generated for the test and is used
 * nowhere else.
 */
const pinned = `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgNKcMvFlv6rg9PW8S
LOTlwKLjumXcRMvCdYA8i8wuOfihRANCAATP6neS0C6srYpqSvkOTM3MkxbszAY+
OIp+02SclSlVFVqPVxxqMzbaN6324sjmK8X7fQitXXsEbP8zl7TnUnul
-----END PRIVATE KEY-----
-----BEGIN CERTIFICATE-----
MIIBSzCB8aADAgECAhBUswvc2O8Xnx5TqxVmi8nZMAoGCCqGSM49BAMCMBMxETAP
BgNVBAMMCGhvbGRmYXN0MCAXDTcwMDEwMTAwMDAwMFoYDzk5OTkxMjMxMjM1OTU5
WjATMREwDwYDVQQDDAhob2xkZmFzdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IA
BM/qd5LQLqytimpK+Q5MzcyTFuzMBj44in7TZJyVKVUVWo9XHGozNto3rfbiyOYr
xft9CK1dewRs/zOXtOdSe6WjJTAjMAwGA1UdEwEB/wQCMAAwEwYDVR0RBAwwCoII
aG9sZGZhc3QwCgYIKoZIzj0EAwIDSQAwRgIhAM1GVSKQOP3oM73jd3Qds3d+YZFm
gAwFdsQqmpDapzRlAiEAwtyKlkI4jpTREtOIWO7gNHplD/vR11Xt3XLy7M83E04=
-----END CERTIFICATE-----
`
const pinnedPin = "sha256//FLML3NjvF58eU6sVZovJ2WNaE10pFC/sZqJFGE1CS8k="

describe("A cluster key", () => {
  it("a cluster key has its own certificate, with the expected names and no expiration", () => {
    const certificate = new X509Certificate(first.certificate)
    assert.isTrue(certificate.verify(certificate.publicKey))
    assert.isFalse(certificate.ca)
    assert.strictEqual(certificate.subjectAltName, "DNS:holdfast, DNS:locks.example.com, IP Address:10.0.0.1")
    assert.match(certificate.validFrom, /1970/)
    assert.match(certificate.validTo, /9999/)
  })

  it("a key file survives a round trip, with the current key first", () => {
    assert.deepStrictEqual(Result.getOrThrow(parse(whole)), [first, second])
  })

  it("a key file written by an earlier release is still readable", () => {
    assert.deepStrictEqual(Result.getOrThrow(parse(pinned)).map(({ pin }) => curlPin(pin)), [pinnedPin])
  })

  it.each([
    ["", "contains no key: create one with `holdfast cluster-key new`"],
    [
      Buffer.from(whole).toString("base64"),
      "is base64-encoded, as in a Kubernetes Secret: decode it with `base64 -d`"
    ],
    [whole.slice(0, -40), "is truncated: copy it again"],
    [first.privateKey, "is truncated: copy it again"],
    [first.privateKey + second.certificate, "is corrupt, or was not created by `holdfast cluster-key`"],
    [first.certificate + first.privateKey, "is corrupt, or was not created by `holdfast cluster-key`"],
    [format(Array(9).fill(first)), "contains more than 8 keys"]
  ])("parsing rejects a malformed key file: case %#", (text, fault) => {
    assert.deepStrictEqual(parse(text), Result.fail(fault))
  })
})

describe("A node's cluster key file", () => {
  it.live("a node reloads a changed key file, but keeps its keys and warns if the file is truncated or deleted", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "cluster.pem")
      writeFileSync(file, format([first]))
      const logs = makeLogs()
      const { look } = yield* Effect.provide(open(keyFile(file)), processDefaults)
      const pins = logs.keep(Effect.map(look, (all) => all.map(({ pin }) => pin)))
      assert.deepStrictEqual(yield* pins, [first.pin])
      writeFileSync(file, whole)
      assert.deepStrictEqual(yield* pins, [first.pin, second.pin])
      writeFileSync(file, whole.slice(0, 700))
      for (let times = 0; times < 2; times++) assert.deepStrictEqual(yield* pins, [first.pin, second.pin])
      rmSync(file)
      assert.deepStrictEqual(yield* pins, [first.pin, second.pin])
      assert.deepStrictEqual(logs.lines.map(({ annotations }) => annotations["reason"]), [
        `the cluster key file ${file} is truncated: copy it again`,
        `the cluster key file ${file} cannot be read: ENOENT: no such file or directory, open '${file}'`
      ])
    }))

  it.live("a node fails to start if its key file is missing", () =>
    Effect.gen(function*() {
      const { message } = yield* Effect.flip(Effect.provide(open(keyFile("/nowhere/cluster.pem")), processDefaults))
      assert.strictEqual(
        message,
        "the cluster key file /nowhere/cluster.pem cannot be read: " +
          "ENOENT: no such file or directory, open '/nowhere/cluster.pem'"
      )
    }))
})
