/**
 * Sends a node every request that a client without a key can: each HTTP route, CLI queries, and a join.
 */
/* oxlint-disable no-await-in-loop -- requests are sequential */
import type { Ended, Host } from "./Hosts.ts"

interface Question {
  readonly asked: string
  readonly ended: Ended
}

const commands = ["status", "locks", "members", "explain jobs/nightly", "history jobs/nightly", "key list", "access"]

/** Health and API description routes are public, because they reveal no cluster state. */
export const askEverything = async (stranger: Host, node: string): Promise<ReadonlyArray<Question>> => {
  const questions: Array<Question> = []
  const ask = async (asked: string, script: string) => {
    questions.push({ asked, ended: await stranger.run(script) })
  }
  for (const url of [`http://${node}:8081`, `https://${node}:8081`]) {
    const curl = `curl --silent --insecure --include --max-time 3`
    for (const [path, methods] of await routesOf(stranger, url)) {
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
  const flags =
    `--node-id stranger --host ${stranger.address} --peers stranger@${stranger.address}:9081,node1@${node}:9081`
  await ask("join", `timeout 5 holdfast start ${flags} 2>&1; cat .holdfast/stranger/* | tr -d '\\0'`)
  return questions
}

const routesOf = async (
  stranger: Host,
  url: string
): Promise<ReadonlyArray<readonly [string, ReadonlyArray<string>]>> => {
  const { said } = await stranger.run(`curl --silent --insecure ${url}/openapi.json`)
  const { paths } = JSON.parse(said) as { readonly paths: Readonly<Record<string, object>> }
  return Object.entries(paths).map((
    [path, methods]
  ) => [path.replaceAll(/\{[^}]*\}/g, "jobs%2Fnightly"), Object.keys(methods)])
}
