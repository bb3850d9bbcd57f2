/** Unmodified etcd lock clients on a real cluster: their results, a failover, a rolling upgrade, and TLS. */
import { assert, describe, it, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { ctl } from "../../ports/etcd/support/Endpoints.ts"
import { settled } from "../../support/Cluster.ts"
import { show, tokensOf } from "../../support/Locks.ts"
import { has, succeeds } from "../../support/Prerequisite.ts"
import { type Command, finish, runIn, start, untilPrints } from "../../support/Process.ts"
import { previousRelease } from "../../support/Release.ts"
import { startEtcd } from "../../support/servers/EtcdServer.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"
import { secureNode, threeNodes } from "../Clusters.ts"
import { buildGo, buildJava, toolchains } from "../Toolchains.ts"

const here = import.meta.dirname

/** Debian's package is installed only for Debian's Python. */
const python = "/usr/bin/python3"

const install = Effect.gen(function*() {
  const directory = yield* tempDir
  const run = runIn(directory)
  writeFileSync(join(directory, "package.json"), `{ "type": "module" }`)
  cpSync(join(here, "npm-etcd3.js"), join(directory, "npm-etcd3.js"))
  const [go, jetcd] = yield* Effect.all([
    buildGo(join(here, "go"), directory),
    buildJava(join(here, "java"), directory),
    run("npm", "install", "--loglevel=error", "--no-audit", "--no-fund", "etcd3@1.1.2")
  ], { concurrency: "unbounded" })
  return { go, jetcd, run }
})

class Libraries extends Context.Service<Libraries, Effect.Success<typeof install>>()("test/etcd/Libraries") {}

/** What each client prints, without its log. */
const outputsAt = Effect.fnUntraced(function*(addresses: ReadonlyArray<string>) {
  const { go, jetcd, run } = yield* Libraries
  const output = (...command: Command) => Effect.map(run(...command), (text) => text.replaceAll(/^\{"level".*\n/gm, ""))
  const goParts = ["mutexes", "lost lease", "elections", "by hand", "recipes"]
  return yield* Effect.all({
    Go: Effect.forEach(goParts, (part) => output(...go, addresses.join(), part)),
    jetcd: output(...jetcd, addresses.join()),
    "npm's etcd3": output(process.execPath, "npm-etcd3.js", addresses[0]!),
    "python-etcd3": output(python, join(here, "python-etcd3.py"), addresses[0]!)
  })
})

const assertSameAsEtcd = Effect.fnUntraced(function*(addresses: ReadonlyArray<string>) {
  const [actual, expected] = yield* Effect.forEach([addresses, [yield* startEtcd()]], outputsAt, { concurrency: 2 })
  assert.deepStrictEqual(actual, expected)
})

/** Queues four `etcdctl lock`. The returned effect lets the first one finish, and checks their order and tokens. */
const queueFour = Effect.fnUntraced(function*({ etcdAddresses, nodes }: Effect.Success<ReturnType<typeof threeNodes>>) {
  const cwd = yield* tempDir
  const work = `echo "$0 begins $ETCD_LOCK_REV" >> log; until [ -e go ]; do sleep 0.1; done; echo "$0 ends" >> log`
  const lock = ["etcdctl", "--endpoints", etcdAddresses.join(), "lock", "--ttl=120", "turns", "--", "sh", "-c", work]
  const options = { cwd, detached: true, env: { ...process.env, ETCDCTL_API: "3" }, timeoutMillis: 600_000 }
  const names = ["first", "second", "third", "fourth"]
  const claims = Effect.map(
    show(nodes[0]!, "turns"),
    (view) => tokensOf(view).length + Number(view.body["queueLength"])
  )
  const commands = yield* Effect.forEach(
    names,
    (name, at) =>
      Effect.tap(
        start([...lock, name], options),
        until(`the ${name} is queued`, Effect.map(claims, (n) => n > at || null))
      )
  )
  // etcd's client does not retry the transaction that creates its key, so the last response must have arrived.
  yield* Effect.sleep("2 seconds")
  return Effect.gen(function*() {
    writeFileSync(join(cwd, "go"), "")
    for (const command of commands) assert.strictEqual((yield* command.ended).code, 0, command.stderr())
    const log = readFileSync(join(cwd, "log"), "utf8")
    assert.strictEqual(log.replaceAll(/ \d+/g, ""), names.map((name) => `${name} begins\n${name} ends\n`).join(""))
    const tokens = Array.from(log.matchAll(/\d+/g), Number)
    assert.isTrue(tokens.every((token, at) => token > (tokens[at - 1] ?? 0) && Number.isSafeInteger(token)), log)
  })
})

describe.runIf(has("etcd", "etcdctl", ...toolchains, succeeds(python, "-c", "import etcd3")))("etcd libraries", () => {
  layer(Layer.effect(Libraries, install), { excludeTestServices: true })((it) => {
    it.effect("clients: each library prints the same as with etcd", () =>
      Effect.flatMap(threeNodes("current", 2_000), ({ etcdAddresses }) => assertSameAsEtcd(etcdAddresses)))

    it.effect("clients: Go and jetcd keep their locks, and etcdctl its order, when the leader is killed", () =>
      Effect.gen(function*() {
        const [{ go, jetcd }, cluster] = [yield* Libraries, yield* threeNodes("current", 2_000)]
        const { leader } = yield* settled(cluster.nodes)
        const at = cluster.nodes.findIndex((node) => node === leader)
        const leaderFirst = [cluster.etcdAddresses[at], ...cluster.etcdAddresses.toSpliced(at, 1)].join()
        const hold = (client: Command) => start([...client, leaderFirst, "failover"], { timeoutMillis: 300_000 })
        const holders = [yield* hold(go), yield* hold(jetcd)]
        for (const holder of holders) yield* untilPrints(holder, /ready/, 300_000)
        const assertOrdered = yield* queueFour(cluster)
        yield* leader.kill("SIGKILL")
        yield* Effect.sleep("4 seconds")
        yield* assertOrdered
        for (const holder of holders) assert.strictEqual((yield* finish(holder, "\n")).stdout, "ready\nkeys: 1\n")
      }))

    it.effect.runIf(has(previousRelease))(
      "upgrade: each library works in a mixed cluster, and four etcdctl lock keep their order",
      () =>
        Effect.gen(function*() {
          const cluster = yield* threeNodes("previous", 2_000)
          const assertOrdered = yield* queueFour(cluster)
          for (const node of cluster.nodes.slice(0, 2)) yield* node.restartWith("current")
          yield* assertSameAsEtcd(cluster.etcdAddresses)
          yield* cluster.nodes[2]!.restartWith("current")
          const { code, stderr } = yield* ctl(cluster.etcdAddresses[2]!, "lock", "after the upgrade", "true")
          assert.strictEqual(code, 0, stderr)
          yield* assertOrdered
        })
    )
  })
})

it.live.runIf(has("etcdctl"))(
  "tls: etcdctl lock works with an access key, and is denied without permission or key",
  () =>
    Effect.gen(function*() {
      const directory = yield* tempDir
      const { etcdAddresses: [address], key } = yield* secureNode(join(directory, "certificate.pem"))
      const etcdctl = ["etcdctl", `--endpoints=https://${address}`, "--cacert=certificate.pem"]
      const lock = (name: string, ...login: Command) =>
        runIn(directory, { ETCDCTL_API: "3" })(...etcdctl, ...login, "lock", name, "echo", "locked")
      assert.strictEqual(yield* lock("jobs/report", `--user=any:${key}`), "locked\n")
      assert.include((yield* Effect.flip(lock("other", `--user=any:${key}`))).message, "PermissionDenied")
      assert.include((yield* Effect.flip(lock("jobs/report"))).message, "Unauthenticated")
    })
)
