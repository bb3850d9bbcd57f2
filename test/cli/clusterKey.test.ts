/**
 * `holdfast cluster-key`: creating, showing and rotating the key file.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { X509Certificate } from "node:crypto"
import { chmodSync, readdirSync, readFileSync, readlinkSync, statSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { tempDir } from "../support/TempDir.ts"
import { holdfast } from "./support/running.ts"

describe("holdfast cluster-key", () => {
  it.effect("`cluster-key new` creates a file with mode 600 and never overwrites an existing file", () =>
    Effect.gen(function*() {
      const folder = yield* tempDir
      const file = join(folder, "cluster.pem")
      const made = yield* holdfast("cluster-key", "new", file, "--host=locks.example.com", "--host=10.0.0.1")
      assert.deepStrictEqual([made.code, made.stderr], [0, ""])
      assert.match(made.stdout, /^Created the cluster key \S+: sha256\/\/\S{44}\nCopy it to each node/)
      assert.strictEqual(statSync(file).mode & 0o777, 0o600)
      const before = readFileSync(file, "utf8")
      const again = yield* holdfast("cluster-key", "new", file)
      assert.strictEqual(again.code, 1)
      assert.include(again.stderr, "already exists")
      assert.strictEqual(readFileSync(file, "utf8"), before)
      assert.deepStrictEqual(readdirSync(folder), ["cluster.pem"])
    }))

  it.effect("exactly one of several concurrent `cluster-key new` commands for the same file succeeds", () =>
    Effect.gen(function*() {
      const folder = yield* tempDir
      const file = join(folder, "cluster.pem")
      const make = holdfast("cluster-key", "new", file, "--json")
      const made = yield* Effect.all([make, make, make, make], { concurrency: "unbounded" })
      const winners = made.filter(({ code }) => code === 0)
      assert.lengthOf(winners, 1)
      const { stderr } = yield* holdfast("cluster-key", "show", file)
      assert.strictEqual(stderr, JSON.parse(winners[0]!.stdout).pin)
      assert.deepStrictEqual(readdirSync(folder), ["cluster.pem"])
    }))

  it.effect("`cluster-key rotate` and `drop-old` preserve the key file's mode", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "cluster.pem")
      yield* holdfast("cluster-key", "new", file)
      chmodSync(file, 0o640)
      for (const command of [["rotate"], ["drop-old", "--yes"]]) {
        const { code } = yield* holdfast("cluster-key", ...command, file)
        assert.deepStrictEqual([code, statSync(file).mode & 0o777], [0, 0o640])
      }
    }))

  it.effect("`cluster-key rotate` replaces the target of a symbolic link and keeps the link", () =>
    Effect.gen(function*() {
      const folder = yield* tempDir
      const [file, link] = [join(folder, "cluster.pem"), join(folder, "link.pem")]
      yield* holdfast("cluster-key", "new", file)
      symlinkSync(file, link)
      assert.strictEqual((yield* holdfast("cluster-key", "rotate", link)).code, 0)
      assert.lengthOf((yield* holdfast("cluster-key", "show", file)).stderr.split("\n"), 2)
      assert.strictEqual(readlinkSync(link), file)
    }))

  it.effect("`cluster-key show` prints the certificate and pin without the private key", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "cluster.pem")
      const { pin } = JSON.parse((yield* holdfast("cluster-key", "new", file, "--host=10.0.0.1", "--json")).stdout)
      const { code, stderr, stdout } = yield* holdfast("cluster-key", "show", file)
      assert.deepStrictEqual([code, stderr], [0, pin])
      assert.strictEqual(new X509Certificate(stdout).subjectAltName, "DNS:holdfast, IP Address:10.0.0.1")
      const { keys } = JSON.parse((yield* holdfast("cluster-key", "show", file, "--json")).stdout)
      assert.deepStrictEqual(keys, [{ pin, certificate: `${stdout}\n` }])
      for (const printed of [stdout, JSON.stringify(keys)]) assert.notInclude(printed, "PRIVATE")
    }))

  it.effect("`cluster-key rotate` adds a second key, and `drop-old` then removes the old key", () =>
    Effect.gen(function*() {
      const folder = yield* tempDir
      const file = join(folder, "cluster.pem")
      const pinsAfter = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
        const { code } = yield* holdfast("cluster-key", ...args, file)
        return [code, ...(yield* holdfast("cluster-key", "show", file)).stderr.split("\n")]
      })
      const [, old] = yield* pinsAfter("new")
      assert.deepStrictEqual(yield* pinsAfter("drop-old", "--yes"), [64, old])
      const [code, next, behind] = yield* pinsAfter("rotate")
      assert.deepStrictEqual([code, behind], [0, old])
      assert.notStrictEqual(next, old)
      assert.deepStrictEqual(yield* pinsAfter("rotate"), [64, next, old])
      assert.deepStrictEqual(yield* pinsAfter("drop-old", "--yes"), [0, next])
      assert.strictEqual(statSync(file).mode & 0o777, 0o600)
      assert.deepStrictEqual(readdirSync(folder), ["cluster.pem"])
    }))

  it.effect("`cluster-key show` exits with 64 if the key file is missing or invalid", () =>
    Effect.gen(function*() {
      const none = yield* holdfast("cluster-key", "show")
      assert.deepStrictEqual([none.code, none.stdout], [64, ""])
      assert.include(none.stderr, "no key file given: pass it as an argument or set HOLDFAST_CLUSTER_KEY_FILE")
      const invalid = yield* holdfast("cluster-key", "show", "package.json")
      assert.strictEqual(invalid.code, 64)
      assert.include(
        invalid.stderr,
        "the key file package.json contains no key: create one with `holdfast cluster-key new`"
      )
    }))
})
