/**
 * Types the commands of the tutorial into one shell, and waits for the output that the page shows after each. Only the
 * ports differ from the page.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../../support/FreePorts.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import { start, untilPrints } from "../../support/Process.ts"
import { until } from "../../support/Until.ts"

/** Removes what differs between runs: durations, column widths, and the terms, positions and cluster ID of `status`. */
const normalized = (line: string): string =>
  line.replaceAll(/ +/g, " ").replaceAll(/(\d+m )?\d+(ms|m|s)\b/g, "TIME").replace(/\d+ (node\d)( \d+){3}/, "$1")
    .replace(/^Cluster ID: \S+$/, "ID").trim()

/** Commands that a user would repeat if the cluster had not reached the expected state yet. */
const isRepeatable = (command: string): boolean => /holdfast (status|locks)$/.test(command)

const withFreePorts = Effect.fnUntraced(function*(page: string) {
  const [store = 0, ...ports] = yield* freePorts(10)
  const [rpc, http, raft] = [ports.slice(0, 3), ports.slice(3, 6), ports.slice(6)]
  const peers = raft.map((port, at) => `node${at + 1}@127.0.0.1:${port}`).join()
  const text = page.replaceAll(/\b3000\b/g, `${store}`).replaceAll(/:708(\d)\b/g, (_, n) => `:${rpc[n - 1]}`)
    .replaceAll(
      /--profile node(\d)/g,
      (flag, n) =>
        `${flag} --rpc-port ${rpc[n - 1]} --http-port ${http[n - 1]} --raft-port ${raft[n - 1]} --peers ${peers}`
    )
  return { text, nodes: rpc.map((port) => `127.0.0.1:${port}`).join() }
})

/** `project` is a directory with the installed package. Returns the number of outputs that matched. */
export const followTutorial = Effect.fnUntraced(function*(project: string) {
  const [cwd, installed] = [join(project, "tutorial"), join(project, "node_modules/holdfast")]
  const page = readFileSync(join(installed, "docs/start/tutorial.md"), "utf8")
  const { nodes, text } = yield* withFreePorts(page.slice(page.indexOf("## Start a cluster")))
  mkdirSync(cwd)
  symlinkSync(join(installed, "bin/holdfast.js"), join(cwd, "holdfast"))
  for (const [, file, program] of text.matchAll(/as `(\w+\.mjs)`.*\n\n```js\n([^]*?)```/g)) {
    writeFileSync(join(cwd, file!), program!)
  }
  const env = { PATH: `${cwd}:${process.env["PATH"]}`, HOLDFAST_NODES: nodes }
  const shell = yield* start(["bash", "--norc"], { cwd, env, detached: true })
  yield* keepOnFailure("tutorial", shell.stdout)
  let [typed, matched] = [0, 0]
  const type = Effect.fnUntraced(function*(command: string) {
    yield* shell.write(`{ ${command}\n} 2>&1 </dev/null; echo "end of command ${++typed}."\n`)
    yield* untilPrints(shell, new RegExp(`end of command ${typed}\\.`))
  })
  for (const [, command = "", output] of text.matchAll(/```sh\n([^]*?)\n```(?:\n\n```\n([^]*?)\n```)?/g)) {
    const from = shell.stdout().length
    if (!isRepeatable(command)) yield* type(command)
    if (output === undefined) continue
    const hasPrinted = Effect.sync(() => {
      const lines = new Set(shell.stdout().slice(from).split("\n").map(normalized))
      return output.split("\n").every((line) => lines.has(normalized(line))) || null
    })
    yield* until(
      `${command} prints:\n${output}`,
      isRepeatable(command) ? Effect.andThen(type(command), hasPrinted) : hasPrinted
    )
    matched += 1
  }
  // Repeating a command must not hide that the page runs it before the nodes have started.
  assert.notInclude(shell.stdout(), "no node is reachable")
  return matched
}, Effect.scoped)
