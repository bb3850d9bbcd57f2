/**
 * Sends a node every request that a client without a key can: each HTTP route, CLI queries, and a join.
 */
/* oxlint-disable no-await-in-loop -- requests are sequential */
import type { Host, ScriptResult } from "./Hosts.ts"

interface Probe {
  readonly request: string
  readonly result: ScriptResult
}

const commands = ["status", "locks", "members", "explain jobs/nightly", "history jobs/nightly", "key list", "access"]

/** Health and API description routes are public, because they reveal no cluster state. */
export const probeUnauthenticated = async (client: Host, node: string): Promise<ReadonlyArray<Probe>> => {
  const probes: Array<Probe> = []
  const ask = async (request: string, script: string) => {
    probes.push({ request, result: await client.run(script) })
  }
  for (const url of [`http://${node}:8081`, `https://${node}:8081`]) {
    const curl = `curl --silent --insecure --include --max-time 3`
    for (const [path, methods] of await routesOf(client, url)) {
      for (const method of methods) {
        const body = method === "get" ? "" : `--header 'content-type: application/json' --data '{"name":"jobs/x"}'`
        await ask(
          `${method} ${url}${decodeURIComponent(path)}`,
          `${curl} --request ${method.toUpperCase()} ${body} '${url}${path}'`
        )
      }
    }
  }
  for (const command of commands) {
    await ask(`holdfast ${command}`, `HOLDFAST_NODES=${node}:7081 timeout 10 holdfast ${command} 2>&1`)
  }
  const flags = `--node-id stranger --host ${client.address} --peers stranger@${client.address}:9081,node1@${node}:9081`
  await ask("join", `timeout 5 holdfast start ${flags} 2>&1; cat .holdfast/stranger/* | tr -d '\\0'`)
  return probes
}

const routesOf = async (
  client: Host,
  url: string
): Promise<ReadonlyArray<readonly [string, ReadonlyArray<string>]>> => {
  const { output } = await client.run(`curl --silent --insecure ${url}/openapi.json`)
  const { paths } = JSON.parse(output) as { readonly paths: Readonly<Record<string, object>> }
  return Object.entries(paths).map((
    [path, methods]
  ) => [path.replaceAll(/\{[^}]*\}/g, "jobs%2Fnightly"), Object.keys(methods)])
}
