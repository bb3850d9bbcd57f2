/**
 * `holdfast key` against a node with a cluster key: an operator creates, changes and revokes a program's key.
 */
import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { existsSync, statSync } from "node:fs"
import { join } from "node:path"
import { localTime } from "../../src/cli/output/LocalTime.ts"
import { tempDir } from "../support/TempDir.ts"
import * as RealNode from "./support/RealNode.ts"
import { holdfast } from "./support/running.ts"

const files = { clusterKeyFile: "" }

const node = Layer.effect(
  RealNode.RealNode,
  Effect.gen(function*() {
    files.clusterKeyFile = join(yield* tempDir, "cluster.pem")
    yield* holdfast("cluster-key", "new", files.clusterKeyFile)
    return yield* RealNode.start(yield* tempDir, { clusterKeyFile: files.clusterKeyFile })
  })
)

/** Inserts `--nodes` before `--`, because later arguments belong to the command of `run`. */
const toNode = (rpc: string, args: ReadonlyArray<string>): ReadonlyArray<string> => {
  const end = args.includes("--") ? args.indexOf("--") : args.length
  return [...args.slice(0, end), `--nodes=${rpc}`, ...args.slice(end)]
}

layer(node, { excludeTestServices: true, timeout: 60_000 })("holdfast key", (it) => {
  /** Runs a command with one environment variable set. */
  const call = (variable: string, value: string, ...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) =>
      Effect.acquireUseRelease(
        Effect.sync(() => void (process.env[variable] = value)),
        () => holdfast(...toNode(rpc, args)),
        () => Effect.sync(() => void delete process.env[variable])
      ))

  it.effect("`key new --file` writes the key with mode 600, and creates no key if the file exists", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "worker.key")
      const asOperator = (...args: ReadonlyArray<string>) =>
        call("HOLDFAST_CLUSTER_KEY_FILE", files.clusterKeyFile, ...args)
      const make = asOperator("key", "new", "filed", "--allow=look:*", `--file=${file}`)
      const rejected = yield* asOperator("key", "new", "filed", `--file=${file}`)
      assert.deepStrictEqual([rejected.code === 0, existsSync(file)], [false, false], rejected.stderr)
      const { code, stderr, stdout } = yield* make
      assert.deepStrictEqual([code, stdout], [0, file], stderr)
      assert.strictEqual(statSync(file).mode & 0o777, 0o600)
      assert.match((yield* call("HOLDFAST_KEY_FILE", file, "key", "whoami")).stdout, /^filed, key /)
      // The file exists now, so no second key is created.
      assert.include((yield* make).stderr, "already exists")
      const { accounts } = JSON.parse((yield* asOperator("key", "list", "--json")).stdout)
      assert.strictEqual(accounts[0].keys.length, 1)
      yield* asOperator("key", "revoke", "filed")
    }).pipe(Effect.scoped))

  /** The worker already has its only session. */
  const assertSessionLimit = Effect.fnUntraced(
    function*(asWorker: (...args: Array<string>) => ReturnType<typeof call>) {
      const why = "worker has reached its limit of sessions: 1. " +
        "To raise it: holdfast key set-permissions worker PERMISSION… --sessions N"
      for (
        const [command, expected] of [
          [["acquire", "jobs/b", "--ttl=1m"], why],
          [["run", "jobs/b", "--wait=0", "--", "true"], `"jobs/b" was not granted: ${why}`]
        ] as const
      ) {
        const { code, stderr } = yield* asWorker(...command)
        assert.deepStrictEqual([code, stderr], [75, expected])
      }
      // An account limit is not a conflict, so `-E` does not apply.
      for (const wait of ["--wait=0", "--wait=500ms"]) {
        assert.strictEqual((yield* asWorker("run", "jobs/b", wait, "-E", "0", "--", "true")).code, 75, wait)
      }
    }
  )

  it.effect("the cluster enforces a key's permissions as the key is created, restricted and revoked", () =>
    Effect.gen(function*() {
      const asOperator = (...args: ReadonlyArray<string>) =>
        call("HOLDFAST_CLUSTER_KEY_FILE", files.clusterKeyFile, ...args)
      assert.strictEqual(
        (yield* asOperator("key", "list")).stdout,
        "There are no accounts. Create one with `holdfast key new`."
      )
      const made = yield* asOperator("key", "new", "worker", "--allow=acquire:jobs/*")
      assert.deepStrictEqual([made.code, /^hfk_[\w-]{48}$/.test(made.stdout)], [0, true], made.stderr)
      const asWorker = (...args: ReadonlyArray<string>) => call("HOLDFAST_KEY", made.stdout, ...args)
      for (const name of ["Operator", "ANONYMOUS"]) {
        const { code, stderr } = yield* asOperator("key", "new", name, "--allow=see")
        assert.deepStrictEqual([code, stderr.startsWith(`${name} could be mistaken for `)], [1, true], stderr)
      }

      assert.match(
        (yield* asWorker("key", "whoami")).stdout,
        /^worker, key [0-9a-f]{8}\. Permissions: acquire:jobs\/\*$/
      )
      assert.strictEqual((yield* asWorker("acquire", "jobs/a", "--ttl=1m", "--json")).code, 0)
      for (const command of [["acquire", "deploy", "--ttl=1m"], ["run", "deploy", "--", "true"]]) {
        const { code, stderr } = yield* asWorker(...command)
        assert.deepStrictEqual([code, stderr.startsWith("worker may not acquire \"deploy\": ")], [77, true], stderr)
      }
      const rejected = yield* asWorker("key", "list")
      assert.deepStrictEqual(
        [rejected.code, rejected.stderr.slice(0, 40)],
        [77, "worker may not administer the cluster: i"]
      )
      assert.strictEqual((yield* call("HOLDFAST_KEY", "", "key", "list")).code, 77)

      const restricted = yield* asOperator("key", "set-permissions", "worker", "look:*")
      assert.deepStrictEqual(
        [restricted.stdout, restricted.stderr],
        [
          "Permissions of worker: look:*",
          "holdfast: worker can no longer acquire these locks, but holds them until it releases them: jobs/a. " +
          "To force-release one: holdfast free NAME. " +
          "To revoke the account with all its keys and locks: holdfast key revoke worker --now"
        ]
      )
      assert.match((yield* asOperator("key", "list")).stdout, /worker +look:\* +[0-9a-f]{8} +\d{4}-\d\d-\d\d +never/)
      const [{ keys: [{ lastUsedAt }] }] = JSON.parse((yield* asOperator("key", "list", "--json")).stdout).accounts
      assert.include((yield* asOperator("key", "list")).stdout, `  ${localTime(Date.parse(lastUsedAt))}`)
      const limited = yield* asOperator(
        "key",
        "set-permissions",
        "worker",
        "acquire:jobs/*",
        "--sessions=1",
        "--rate=100"
      )
      assert.deepStrictEqual(
        [limited.stdout, limited.stderr],
        ["Permissions of worker: acquire:jobs/*, sessions 1, rate 100", ""]
      )
      assert.match((yield* asWorker("key", "whoami")).stdout, /jobs\/\*, sessions 1, rate 100$/)
      yield* assertSessionLimit(asWorker)
      assert.match((yield* asOperator("locks")).stdout, /jobs\/a .* worker/)
      assert.strictEqual((yield* asOperator("key", "revoke", "worker", "--now")).stdout, "Revoked worker.")
      assert.match((yield* asOperator("locks")).stdout, /^No lock/)
      const late = yield* asWorker("key", "whoami")
      assert.deepStrictEqual([late.code, /was revoked on [-\d]{10} by operator/.test(late.stderr)], [77, true])
      assert.strictEqual((yield* asOperator("key", "revoke", "worker")).code, 1)
    }))

  it.effect("a `key` command with an invalid argument exits with 64, names it and changes nothing", () =>
    Effect.gen(function*() {
      const mistakes: ReadonlyArray<readonly [expected: string, ...args: ReadonlyArray<string>]> = [
        ["--allow: \"aquire:a\". Expected: look:NAME", "key", "new", "typist", "--allow=aquire:a"],
        [
          "<permission>: \"acquire:a*b\". Expected: look:NAME",
          "key",
          "set-permissions",
          "typist",
          "see",
          "acquire:a*b"
        ],
        ["\"a b\"", "key", "new", "a b", "--allow=see"],
        ["\"operator\"", "key", "set-permissions", "operator", "see"],
        ["\"..\"", "key", "revoke", ".."],
        ["\"..\"", "key", "revoke", "typist", ".."],
        ["--expires must be a duration", "key", "new", "typist", "--allow=see", "--expires=20000d"]
      ]
      for (const [expected, ...args] of mistakes) {
        const { code, stderr } = yield* call("HOLDFAST_CLUSTER_KEY_FILE", files.clusterKeyFile, ...args)
        assert.deepStrictEqual([code, stderr.includes(expected)], [64, true], stderr)
      }
      const { stdout } = yield* call("HOLDFAST_CLUSTER_KEY_FILE", files.clusterKeyFile, "key", "list")
      assert.notInclude(stdout, "typist")
    }))
})
