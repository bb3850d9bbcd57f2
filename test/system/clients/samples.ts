/**
 * Checks the failover of the Python sample file: with the first node unresponsive, only the first request may wait for
 * it. The nodes are stubs, because the sample's other tests use a real cluster.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { createServer } from "node:http"
import { join } from "node:path"
import { root } from "../../../scripts/packages/tools.ts"
import { listen } from "../../scenarios/conformance/Proxy.ts"
import { runIn } from "../../support/Process.ts"

const samples = join(root, "examples/other-languages")

const threeLocks = `import os, holdfast
for _ in range(3):
    with holdfast.Lock(os.environ["HOLDFAST_HTTP"].split(","), "report"): pass`

/** Runs a program, and returns how many requests it sent to the unresponsive node. */
const countIgnored = Effect.fnUntraced(function*(command: ReadonlyArray<string>) {
  let ignored = 0
  const server = createServer(({ url = "" }, response) => {
    if (url.startsWith("/frozen")) ignored += 1
    else response.writeHead(url.endsWith("/sessions") ? 201 : 200).end(JSON.stringify({ session: "s", token: 1 }))
  })
  const base = `http://127.0.0.1:${(yield* listen(server)).port}`
  yield* runIn(samples, { HOLDFAST_HTTP: `${base}/frozen,${base}/healthy`, PYTHONDONTWRITEBYTECODE: "1" })(...command)
  return ignored
})

export const assertSamplesFailOver = Effect.fnUntraced(function*(python: string) {
  // A stalled machine can cause a second attempt. A sample that forgets the working node makes three.
  assert.ok((yield* countIgnored([python, "-c", threeLocks])) < 3, "the sample kept trying the unresponsive node")
})
