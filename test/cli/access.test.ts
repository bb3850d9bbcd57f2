/** `holdfast access` against a node with a cluster key, which closes and opens again. */
import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { join } from "node:path"
import { localTime } from "../../src/cli/output/LocalTime.ts"
import { directory } from "./support/Directory.ts"
import * as RealNode from "./support/RealNode.ts"
import { holdfast } from "./support/running.ts"

const files = { clusterKeyFile: "" }

const node = Layer.effect(
  RealNode.RealNode,
  Effect.gen(function*() {
    files.clusterKeyFile = join(yield* directory, "cluster.pem")
    yield* holdfast("cluster-key", "new", files.clusterKeyFile)
    return yield* RealNode.start(yield* directory, { clusterKeyFile: files.clusterKeyFile })
  })
)

layer(node, { excludeTestServices: true, timeout: 60_000 })("Access", (it) => {
  const call = (variable: string, value: string, ...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) =>
      Effect.acquireUseRelease(
        Effect.sync(() => void (process.env[variable] = value)),
        () => holdfast(...args, `--nodes=${rpc}`),
        () => Effect.sync(() => void delete process.env[variable])
      ))
  const operate = (...args: ReadonlyArray<string>) => call("HOLDFAST_CLUSTER_KEY_FILE", files.clusterKeyFile, ...args)
  const come = (...args: ReadonlyArray<string>) => call("HOLDFAST_KEY", "", ...args)

  it.effect("closes the cluster to callers without a key, and opens it again", () =>
    Effect.gen(function*() {
      const { stdout: key } = yield* operate("key", "new", "ann", "--may=admin")
      // Founded with a cluster key, it is closed from its first entry.
      assert.strictEqual((yield* come("acquire", "jobs/a")).code, 77)
      assert.strictEqual((yield* operate("access", "open")).code, 0)
      assert.strictEqual((yield* come("access", "close")).code, 77)
      assert.strictEqual((yield* come("acquire", "jobs/a", "--ttl=1m")).code, 0)
      const seen = yield* operate("access")
      assert.match(
        seen.stdout,
        /^The cluster is open\.\nsolo has noted .*127\.0\.0\.1 +solo .* --may 'acquire:jobs\/\*'/s
      )
      const early = yield* operate("access", "close")
      assert.deepStrictEqual(
        [early.code, early.stderr.includes("held without a key: jobs/a.")],
        [1, true],
        early.stderr
      )
      const closed = yield* operate("access", "close", "--now")
      assert.strictEqual(closed.code, 0, closed.stderr)
      for (const command of [["status"], ["locks"], ["history", "a"], ["acquire", "a"], ["explain", "a"], ["watch"]]) {
        const { code, stderr } = yield* come(...command)
        assert.deepStrictEqual([code, stderr.slice(0, 30)], [77, "the cluster requires a key: se"], command[0])
        if (command[0] !== "watch") assert.strictEqual((yield* call("HOLDFAST_KEY", key, ...command)).code, 0)
      }
      const { http } = yield* RealNode.RealNode
      const refused = yield* Effect.promise(() => fetch(`http://${http}/v1/locks`).then((answer) => answer.text()))
      assert.match(refused, /"the cluster requires a key: send it in the header `Authorization: Bearer KEY`/)
      assert.match((yield* call("HOLDFAST_KEY", key, "access", "open")).stderr, /^this requires the cluster key/)
      const log = yield* operate("access", "log")
      assert.match(log.stdout, /^[-\d]{10} [:\d]{8} +operator +127\.0\.0\.1 +make-key +ann +admin/m)
      const [{ at }] = JSON.parse((yield* operate("access", "log", "--json")).stdout).acts
      assert.include(log.stdout, `\n${localTime(Date.parse(at))} `)
      assert.strictEqual((yield* operate("access", "open")).code, 0)
      assert.strictEqual((yield* come("status")).code, 0)
    }))

  it.effect("names a backup among those whom the closing would stop, and a key that is enough for it", () =>
    Effect.gen(function*() {
      const folder = yield* directory
      assert.strictEqual((yield* operate("access", "open")).code, 0)
      const { http } = yield* RealNode.RealNode
      const metrics = Effect.promise(() => fetch(`http://${http}/metrics`).then((answer) => answer.text()))
      assert.notInclude(yield* metrics, "backup_timestamp")
      assert.strictEqual((yield* come("snapshot", "save", join(folder, "without"))).code, 0)
      assert.match(yield* metrics, /^holdfast_backup_timestamp_seconds \d{10}/m)
      assert.match((yield* operate("access")).stdout, /127\.0\.0\.1 +solo .* --may 'backup'/)
      const closed = yield* operate("access", "close", "--now")
      assert.match(closed.stderr, /^holdfast: these have come without a key, and will be refused .* --may 'backup'/s)
      assert.strictEqual((yield* come("snapshot", "save", join(folder, "refused"))).code, 77)

      const { stdout: key } = yield* operate("key", "new", "nightly", "--may=backup")
      const nightly = (...args: ReadonlyArray<string>) => call("HOLDFAST_KEY", key, ...args)
      assert.deepInclude(yield* nightly("snapshot", "save", join(folder, "with")), { code: 0, stderr: "" })
      for (const args of [["locks"], ["members", "list"], ["acquire", "a"], ["key", "list"], ["access", "open"]]) {
        assert.deepStrictEqual([args[0], (yield* nightly(...args)).code], [args[0], 77])
      }
      assert.strictEqual((yield* operate("access", "open")).code, 0)
    }))
})
