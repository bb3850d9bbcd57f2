/**
 * Three containers with the names and settings of compose.yaml. They elect a leader, and a lock stays held while one is
 * killed and while all are replaced in turn, each with a new address.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "yaml"
import { limits, podman } from "../../support/Podman.ts"
import { has } from "../../support/Prerequisite.ts"
import { until } from "../../support/Until.ts"
import { packageFile } from "../PackageFile.ts"
import { type Container, holdfast, makeHost, settled } from "./Host.ts"
import { buildFrom, buildImage, image, prerequisites } from "./Image.ts"

interface Service {
  readonly hostname: string
  readonly environment: Readonly<Record<string, string>>
}

const compose = readFileSync(join(import.meta.dirname, "../../../compose.yaml"), "utf8")
const { services }: { readonly services: Readonly<Record<string, Service>> } = parse(compose, { merge: true })

const nodes = Object.entries(services).map(([service, { environment, hostname }]): Container => ({
  name: hostname,
  names: [service, "holdfast.internal"],
  flags: Object.entries(environment).flatMap(([name, value]) => ["--env", `${name}=${value}`]),
  args: []
}))

/** The client finds the nodes through one shared name. */
const holder: Container = {
  name: "holder",
  names: ["holder"],
  flags: ["--env", "HOLDFAST_NODES=holdfast.internal:7081"],
  args: ["run", "kept", "--ttl", "1m", "--", "sh", "-c", "echo token $HOLDFAST_TOKEN; exec sleep 3600"]
}

const healthy = (name: string) =>
  until(`${name} is healthy`, Effect.as(podman("healthcheck", "run", name), true), 120_000)

/** The health check finds the node at any listen address, and fails in another container on the same network stack. */
const healthyBySelf = Effect.fnUntraced(function*({ start }: Effect.Success<typeof makeHost>) {
  const settings = ["--node-id=alone", "--peers=alone@127.0.0.2:9999", "--host=127.0.0.2"]
  yield* start({ name: "alone", names: [], args: ["start", ...settings, "--http-port=9998"] })
  yield* healthy("alone")
  const check = ["node", "/opt/holdfast/bin/health.js"]
  const beside = ["--rm", "--network=container:alone", ...limits, `--entrypoint=${check[0]}`]
  yield* Effect.flip(podman("run", ...beside, image, check[1]!))
  yield* podman("kill", "--signal=STOP", "alone")
  yield* Effect.flip(podman("exec", "alone", "timeout", "5", ...check))
})

const lockedDown = Effect.fnUntraced(function*(name: string) {
  assert.strictEqual(yield* podman("exec", name, "id", "-u"), "1000")
  const refused = yield* Effect.flip(podman("exec", name, "touch", "/opt/holdfast/x"))
  assert.match(refused.message, /Read-only file system/)
  yield* healthy(name)
  for (const address of ["127.0.0.1", "[::1]"]) {
    yield* podman("exec", name, "node", "-e", `fetch("http://${address}:8081/healthz").catch(() => process.exit(1))`)
  }
})

it.live.runIf(has(...prerequisites))(
  "A lock is held while containers are killed and replaced",
  () =>
    Effect.gen(function*() {
      const host = yield* makeHost
      const { restart, start } = host
      yield* healthyBySelf(host)
      const addresses = new Map(
        yield* Effect.forEach(nodes, (node) => Effect.map(start(node), (address) => [node, address] as const))
      )
      const leader = yield* settled("node1", 3)
      yield* lockedDown("node1")
      yield* start(holder)
      const said = Effect.map(podman("logs", "holder"), (text) => /^token \d+$/m.exec(text))
      const [token] = yield* until("the lock is held", said, 120_000)

      yield* podman("kill", "--signal", "KILL", leader)
      const [killed, ...others] = nodes.toSorted((a) => a.name === leader ? -1 : 0)
      const comesBack = Effect.fnUntraced(function*(node: Container) {
        assert.notStrictEqual(yield* restart(node), addresses.get(node))
        yield* settled(node.name, 3)
      })
      yield* comesBack(killed!)
      for (const node of others) {
        yield* podman("stop", "--time", "15", node.name)
        // The exit code would be 137 if the container had been killed for not responding.
        assert.strictEqual(yield* podman("inspect", "--format", "{{.State.ExitCode}}", node.name), "0")
        yield* comesBack(node)
      }
      assert.strictEqual(yield* podman("inspect", "--format", "{{.State.Running}}", "holder"), "true")
      const { locks } = JSON.parse(yield* holdfast("node2", "locks", "--json"))
      assert.deepStrictEqual(
        locks.map(({ holders }: { holders: ReadonlyArray<{ token: number }> }) =>
          holders.map((one) => `token ${one.token}`)
        ),
        [[token]]
      )
    }).pipe(Effect.scoped)
)

it.live.runIf(has(...prerequisites))(
  "The build fails if the package of another release is also present",
  () =>
    Effect.gen(function*() {
      yield* buildImage
      const packed = yield* packageFile
      const building = buildFrom({ "holdfast-0.1.0.tgz": packed, "holdfast-0.2.0.tgz": packed }, `${image}-ambiguous`)
      assert.include((yield* Effect.flip(building)).message, "Found several packages: /packages/holdfast-0.1.0.tgz")
    })
)
