/**
 * Follows "A majority is lost" of the backup page on three hosts, with the lost machines returning before, during and
 * after the restore. At no point may two clusters serve.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { copyFileSync, existsSync, readFileSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import * as Namespaces from "../../support/Namespaces.ts"
import { has } from "../../support/Prerequisite.ts"
import { until } from "../../support/Until.ts"
import { type Host, makeHosts } from "./Hosts.ts"

const page = readFileSync(join(import.meta.dirname, "../../../docs/operate/backup.md"), "utf8")
const section = page.split("\n## A majority is lost")[1]?.split("\n### ")[0] ?? ""

const operator = "export HOLDFAST_CLUSTER_KEY_FILE=cluster.pem\n"

/** Runs `holdfast` on a host, against that host's node. */
const holdfast = (host: Host, args: string) => host.run(`${operator}holdfast ${args} --nodes ${host.address}:7081`)

const untilPrints = (host: Host, args: string, expected: RegExp) =>
  until(
    `holdfast ${args} prints ${expected}`,
    Effect.filterOrFail(holdfast(host, args), ({ output }) => expected.test(output), ({ output }) => output),
    120_000
  )

const acquire = "acquire job --ttl 1h --wait 0"
const threeVoters = /(?:(?:leader|voter) [^]*){3}/

/** A cluster of the nodes a, b and c, in which the lock `job` is held, and all of whose nodes have stopped. */
const lostMajority = Effect.gen(function*() {
  const [a, b, c] = (yield* makeHosts(3)) as [Host, Host, Host]
  const net = a.address.replace(/1$/, "")
  const text = section.replaceAll("10.0.0.", net).replaceAll("/var/lib/", "")
  const [restoreAndStart = "", join2 = ""] = Array.from(text.matchAll(/```sh\n([^]*?)```/g), ([, block]) => block)
  // At a terminal, the restore would ask.
  const [restore = "", start = ""] = restoreAndStart.replace("restore backup", "$& --grant-now").split(
    /&&\s+(?=holdfast start)/
  )
  const joinAs = (name: string, { address }: Host) =>
    join2.replaceAll(b.address, address).replace("-id b", `-id ${name}`).replace(",b@", `,${name}@`)
  const asBefore = (host: Host) =>
    `exec holdfast start --cluster-key-file cluster.pem --node-id ${"abc"[[a, b, c].indexOf(host)]} ` +
    `--host ${host.address} --data-dir holdfast --peers a@${net}1:9081,b@${net}2:9081,c@${net}3:9081`
  const startOld = (...hosts: ReadonlyArray<Host>) => Effect.forEach(hosts, (host) => host.start(asBefore(host)))
  const moveAside = ({ folder }: Host) => renameSync(join(folder, "holdfast"), join(folder, "holdfast.old"))
  yield* a.run("holdfast cluster-key new cluster.pem")
  for (const { folder } of [b, c]) copyFileSync(join(a.folder, "cluster.pem"), join(folder, "cluster.pem"))
  yield* Effect.scoped(Effect.gen(function*() {
    yield* startOld(a, b, c)
    yield* untilPrints(a, "init", /^(Created|Cluster)/)
    yield* untilPrints(a, "members list", threeVoters)
    assert.strictEqual((yield* holdfast(a, acquire)).code, 0)
  }))
  const runRestore = Effect.gen(function*() {
    moveAside(a)
    const { code, output } = yield* a.run(restore)
    assert.strictEqual(code, 0, output)
    assert.include(output, "It supersedes the cluster closed-")
  })
  return { a, asBefore, b, c, joinAs, moveAside, runRestore, start, startOld }
})

describe.runIf(has(Namespaces.obstacle))("The lost majority returns", () => {
  it.live(
    "before or during the restore: the restored node is blocked, and the old cluster keeps its locks",
    () =>
      Effect.gen(function*() {
        const { a, b, c, runRestore, start, startOld } = yield* lostMajority
        yield* runRestore
        yield* startOld(b, c)
        yield* untilPrints(b, "locks", /job/)
        const { code, output } = yield* a.run(start)
        assert.strictEqual(code, 1)
        assert.match(output, /the old cluster may still be serving: [bc] at \S+ has a leader/)
        assert.isTrue(existsSync(join(a.folder, "holdfast", "restore-blocked")))
        // The operator keeps the old cluster.
        rmSync(join(a.folder, "holdfast"), { recursive: true })
        yield* startOld(a)
        yield* untilPrints(a, "locks", /job/)
        assert.strictEqual((yield* holdfast(a, acquire)).code, 75)
      }),
    300_000
  )

  it.live(
    "after the restore: the old nodes stop for good, and join on empty directories",
    () =>
      Effect.gen(function*() {
        const { a, asBefore, b, c, joinAs, moveAside, runRestore, start, startOld } = yield* lostMajority
        const assertSuperseded = Effect.fnUntraced(function*(host: Host) {
          const { code, output } = yield* host.run(asBefore(host))
          assert.strictEqual(code, 1, output)
          assert.match(output, /this node no longer serves: the cluster closed-\S+ was replaced/)
        })
        yield* runRestore
        yield* Effect.scoped(Effect.gen(function*() {
          yield* a.start(start)
          yield* untilPrints(a, "members list", /leader/)
          yield* Effect.forEach([b, c], assertSuperseded, { concurrency: 2 })
          assert.strictEqual((yield* holdfast(a, acquire)).code, 0)
        }))
        yield* assertSuperseded(b)
        // The operator could keep the old cluster instead.
        for (const { folder } of [b, c]) rmSync(join(folder, "holdfast", "superseded"))
        yield* Effect.scoped(Effect.andThen(startOld(b, c), untilPrints(b, "locks", /job/)))
        yield* a.start(start)
        for (const [name, host] of [["b", b], ["c", c]] as const) {
          moveAside(host)
          yield* host.start(joinAs(name, host))
        }
        yield* untilPrints(a, "members list", threeVoters)
        assert.strictEqual((yield* holdfast(a, acquire)).code, 75)
      }),
    300_000
  )
})
