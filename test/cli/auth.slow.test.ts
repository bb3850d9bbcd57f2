/** `holdfast auth` against a node with a cluster key. */
import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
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

layer(node, { excludeTestServices: true, timeout: 60_000 })("holdfast auth", (it) => {
  const call = (variable: string, value: string, ...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) =>
      Effect.acquireUseRelease(
        Effect.sync(() => void (process.env[variable] = value)),
        () => holdfast(...args, `--nodes=${rpc}`),
        () => Effect.sync(() => void delete process.env[variable])
      ))
  const asOperator = (...args: ReadonlyArray<string>) =>
    call("HOLDFAST_CLUSTER_KEY_FILE", files.clusterKeyFile, ...args)
  const anonymously = (...args: ReadonlyArray<string>) => call("HOLDFAST_KEY", "", ...args)

  it.effect(
    "`auth enable` locks out clients without a key, and `auth disable` admits them again",
    () =>
      Effect.gen(function*() {
        const [account, lock] = ["ann", "jobs/ann"]
        const { stdout: key } = yield* asOperator("key", "new", account, "--allow=admin")
        assert.strictEqual((yield* anonymously("acquire", lock, "--ttl=1m")).code, 77)
        assert.strictEqual((yield* asOperator("auth", "disable")).code, 0)
        assert.strictEqual((yield* anonymously("auth", "enable", "--now")).code, 77)
        assert.strictEqual((yield* anonymously("acquire", lock, "--ttl=1m")).code, 0)
        assert.match(
          (yield* asOperator("auth", "status")).stdout,
          /^Authentication is disabled\.\nsolo started to record .*127\.0\.0\.1 +solo .* --allow 'acquire:jobs\/\*'/s
        )
        const early = yield* asOperator("auth", "enable")
        assert.strictEqual(early.code, 1, early.stderr)
        assert.match(early.stderr, new RegExp(`held by unauthenticated clients: .*${lock}`))
        const enabled = yield* asOperator("auth", "enable", "--now")
        assert.strictEqual(enabled.code, 0, enabled.stderr)
        for (
          const command of [
            ["status"],
            ["locks"],
            ["history", "a"],
            ["acquire", account, "--ttl=1m"],
            ["explain", "a"],
            ["watch"]
          ]
        ) {
          const { code, stderr } = yield* anonymously(...command)
          assert.deepStrictEqual([code, stderr.slice(0, 30)], [77, "the cluster requires a key: se"], command[0])
          if (command[0] !== "watch") assert.strictEqual((yield* call("HOLDFAST_KEY", key, ...command)).code, 0)
        }
        const { http } = yield* RealNode.RealNode
        const rejected = yield* Effect.promise(() =>
          fetch(`http://${http}/v1/locks`).then((response) => response.text())
        )
        assert.match(rejected, /"the cluster requires a key: send it in the header `Authorization: Bearer KEY`/)
        assert.match((yield* call("HOLDFAST_KEY", key, "auth", "disable")).stderr, /^this requires the cluster key/)
        const log = yield* asOperator("auth", "log")
        assert.match(log.stdout, /^[-\d]{10} [:\d]{8} +operator +127\.0\.0\.1 +make-key +ann +admin/m)
        const [{ at }] = JSON.parse((yield* asOperator("auth", "log", "--json")).stdout).acts
        assert.include(log.stdout, `\n${localTime(Date.parse(at))} `)
        assert.strictEqual((yield* asOperator("auth", "disable")).code, 0)
        const open = yield* anonymously("status")
        assert.deepStrictEqual([open.code, open.stdout.includes("Authentication is disabled")], [0, true])
        assert.strictEqual((yield* asOperator("auth", "enable", "--now")).code, 0)
        assert.notInclude((yield* asOperator("status")).stdout, "Authentication is disabled")
      })
  )

  it.effect("`auth` lists a backup job without a key, and suggests a key with only the backup permission", () =>
    Effect.gen(function*() {
      const folder = yield* tempDir
      assert.strictEqual((yield* asOperator("auth", "disable")).code, 0)
      const { http } = yield* RealNode.RealNode
      const metrics = Effect.promise(() => fetch(`http://${http}/metrics`).then((response) => response.text()))
      assert.notInclude(yield* metrics, "backup_timestamp")
      assert.strictEqual((yield* anonymously("snapshot", "save", join(folder, "without"))).code, 0)
      assert.match(yield* metrics, /^holdfast_backup_timestamp_seconds \d{10}/m)
      assert.match((yield* asOperator("auth")).stdout, /127\.0\.0\.1 +solo .* --allow 'backup'/)
      const closed = yield* asOperator("auth", "enable", "--now")
      assert.match(closed.stderr, /^holdfast: these clients have connected without a key, .* --allow 'backup'/s)
      assert.strictEqual((yield* anonymously("snapshot", "save", join(folder, "refused"))).code, 77)

      const { stdout: key } = yield* asOperator("key", "new", "nightly", "--allow=backup")
      const nightly = (...args: ReadonlyArray<string>) => call("HOLDFAST_KEY", key, ...args)
      assert.deepInclude(yield* nightly("snapshot", "save", join(folder, "with")), { code: 0, stderr: "" })
      for (const args of [
        ["locks"],
        ["members", "list"],
        ["acquire", "a", "--ttl=1m"],
        ["key", "list"],
        ["auth", "disable"]
      ]) {
        assert.deepStrictEqual([args[0], (yield* nightly(...args)).code], [args[0], 77])
      }
      assert.strictEqual((yield* asOperator("auth", "disable")).code, 0)
    }))
})
