/**
 * Sends a node every request that a client without a key can: each HTTP route, CLI queries, and a join.
 */
import { Effect } from "effect"
import type { Host } from "./Hosts.ts"

const commands = ["status", "locks", "members", "explain jobs/nightly", "history jobs/nightly", "key list", "auth"]

/** Health and API description routes are public, because they reveal no cluster state. */
export const probeUnauthenticated = Effect.fnUntraced(function*(client: Host, node: string) {
  const probes: Array<{ readonly request: string; readonly output: string }> = []
  const probe = (request: string, script: string) =>
    Effect.map(client.run(script), ({ output }) => probes.push({ request, output }))
  for (const url of [`http://${node}:8081`, `https://${node}:8081`]) {
    const curl = `curl --silent --insecure --include --max-time 3`
    for (const [path, methods] of yield* routesOf(client, url)) {
      for (const method of methods) {
        const body = method === "get" ? "" : `--header 'content-type: application/json' --data '{"name":"jobs/x"}'`
        yield* probe(
          `${method} ${url}${decodeURIComponent(path)}`,
          `${curl} --request ${method.toUpperCase()} ${body} '${url}${path}'`
        )
      }
    }
  }
  for (const command of commands) {
    yield* probe(`holdfast ${command}`, `HOLDFAST_NODES=${node}:7081 timeout 10 holdfast ${command} 2>&1`)
  }
  const flags = `--node-id stranger --host ${client.address} --peers stranger@${client.address}:9081,node1@${node}:9081`
  yield* probe("join", `timeout 5 holdfast start --insecure ${flags} 2>&1; cat .holdfast/stranger/* | tr -d '\\0'`)
  return probes
})

const routesOf = Effect.fnUntraced(function*(client: Host, url: string) {
  const { output } = yield* client.run(`curl --silent --insecure ${url}/openapi.json`)
  const { paths } = JSON.parse(output) as { readonly paths: Readonly<Record<string, object>> }
  return Object.entries(paths).map((
    [path, methods]
  ) => [path.replaceAll(/\{[^}]*\}/g, "jobs%2Fnightly"), Object.keys(methods)] as const)
})
