/** The load balancer configurations of the deployment guide, with only their addresses replaced. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { connect } from "../../ports/http/streaming/RawWebSocket.ts"
import * as Cluster from "../../support/Cluster.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { request } from "../../support/Http.ts"
import { has } from "../../support/Prerequisite.ts"
import { find, serve } from "../../support/Process.ts"
import { relayTo } from "../../support/Relay.ts"
import { tempDir } from "../../support/TempDir.ts"

const guide = readFileSync(new URL("../../../docs/operate/deploy.md", import.meta.url), "utf8")

const nginxFile = (example: string) => {
  const tempPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${kind};`)
  return `daemon off; pid pid; events {} http { access_log off; ${tempPaths.join(" ")} ${example} }`
}

/** Starts the guide's example for this program, and returns its address. */
const start = Effect.fnUntraced(function*(program: "haproxy" | "nginx", httpPorts: ReadonlyArray<number>) {
  const directory = yield* tempDir
  const address = `127.0.0.1:${(yield* freePorts(1))[0]}`
  const example = guide.split(`\`\`\`${program}\n`)[1]!.split("```")[0]!
    .replace(/:?8080/, address)
    .replaceAll(/10\.0\.0\.(\d):8081/g, (_, number: string) => `127.0.0.1:${httpPorts[Number(number) - 1]}`)
  const file = join(directory, "configuration")
  writeFileSync(file, program === "nginx" ? nginxFile(example) : example)
  const args = program === "nginx" ? ["-p", directory, "-c", file, "-e", "stderr"] : ["-db", "-n", "100", "-f", file]
  yield* serve(find(program)!, args, Effect.as(request("GET", `http://${address}/healthz`), true), {
    stopSignal: "SIGTERM"
  })
  return address
})

describe.runIf(has("haproxy", "nginx"))("The load balancers of the deployment guide", () => {
  it.live("successive streams through each load balancer reach different nodes, and can open sessions", () =>
    Effect.gen(function*() {
      const { nodes } = yield* Cluster.start()
      for (const program of ["haproxy", "nginx"] as const) {
        const streams = yield* Effect.replicateEffect(
          connect(yield* start(program, nodes.map(({ httpPort }) => httpPort))),
          3
        )
        assert.isAbove(new Set(streams.map(({ first }) => first["nodeId"])).size, 1, program)
        assert.include(yield* streams[0]!.call({ op: "open", ttlMs: 5_000 }), { status: 201 }, program)
      }
    }))

  it.live("nginx forwards the first request after an interruption of all its connections to the nodes", () =>
    Effect.gen(function*() {
      const { nodes } = yield* Cluster.start()
      const relays = yield* Effect.forEach(nodes, ({ httpPort }) => relayTo(httpPort))
      const health = request("GET", `http://${yield* start("nginx", relays.map(({ port }) => port))}/healthz`)
      for (const relay of relays) relay.cut()
      assert.strictEqual((yield* health).status, 502)
      for (const relay of relays) relay.heal()
      assert.strictEqual((yield* health).status, 200)
    }))
})
