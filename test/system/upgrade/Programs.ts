/** Runs `program/main.ts` on the library of any release, and checks what it reports. */
import { Effect } from "effect"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { run, untilPrints } from "../../support/Holdfast.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import type { Process } from "../../support/Process.ts"
import { installationOf, type Release } from "../../support/Release.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"
import { type Nodes, versionOf } from "./Commands.ts"
import type { Fact } from "./Fact.ts"

export type Programs = ReadonlyArray<Process>

const timeoutMillis = 180_000

/** Starts a program, and waits until it holds its locks. */
export const startProgram = Effect.fnUntraced(
  function*(release: Release, nodes: Nodes, scheme: "rpc" | "http" | "https", ...keyFile: ReadonlyArray<string>) {
    const name = `${versionOf(release)} over ${scheme}${keyFile.length > 0 ? " with a key" : ""}`
    const addresses = nodes.map(({ httpPort, rpcPort }) =>
      scheme === "rpc" ? `127.0.0.1:${rpcPort}` : `${scheme}://127.0.0.1:${httpPort}`
    )
    const args = [(yield* installationOf(release)).library, name, addresses.join(), ...keyFile]
    const program = yield* run(args, { program: [process.execPath, join(import.meta.dirname, "program/main.ts")] })
    yield* keepOnFailure(name, () => program.stdout() + program.stderr())
    yield* untilPrints(program, /"did":"started"/, timeoutMillis)
    return program
  }
)

export const factsOf = (programs: Programs): ReadonlyArray<Fact> =>
  programs.flatMap(({ stdout }) => stdout().split("\n").slice(0, -1).map((line) => JSON.parse(line)))

/** The locks that the programs hold for their lifetime, as `lock token`. */
export const longHeldLocks = (programs: Programs): ReadonlyArray<string> =>
  factsOf(programs).filter(({ did, lock }) => did === "granted" && lock?.startsWith("kept/"))
    .map(({ lock, token }) => `${lock} ${token}`).toSorted()

/** Each program acquires a marker lock, and every program must receive all the events. */
export const assertEventsArrive = Effect.fnUntraced(function*(programs: Programs) {
  const marks = programs.map(() => `mark/${crypto.randomUUID()}`)
  yield* Effect.forEach(programs, ({ write }, at) => write(`mark ${marks[at]}\n`))
  for (const program of programs) {
    for (const mark of marks) yield* untilPrints(program, new RegExp(`"detail":"${mark}"`), timeoutMillis)
  }
})

interface Lock {
  readonly name: string
  readonly holders: ReadonlyArray<{ readonly token: number }>
  readonly queueLength: number
}

const untilResponds = <Body>(node: TestNode, path: string, isExpected: (body: Body) => boolean) => {
  const attempt = Effect.filterOrFail(
    node.request("GET", path),
    ({ body, status }) => status === 200 && isExpected(body as Body),
    (reply) => JSON.stringify(reply)
  )
  return until(`${node.nodeId} has the expected state at ${path}`, attempt, timeoutMillis)
}

/** The programs must still work, and every node must report the original holders of the long-held locks. */
export const assertUndisturbed = Effect.fnUntraced(function*(nodes: Nodes, programs: Programs) {
  yield* assertEventsArrive(programs)
  const expected = longHeldLocks(programs)
  for (const node of nodes) {
    yield* untilResponds<{ locks: Array<Lock> }>(node, "/v1/locks?limit=1000&prefix=kept/", ({ locks }) => {
      const held = locks.flatMap(({ holders, name }) => holders.map(({ token }) => `${name} ${token}`))
      return isDeepStrictEqual(held.toSorted(), expected)
    })
  }
})

/** Queues the programs for the lock `queue`, in order. */
export const queueUp = Effect.fnUntraced(function*(node: TestNode, programs: Programs) {
  for (const [position, { write }] of programs.entries()) {
    yield* write("wait\n")
    const isQueued = ({ holders, queueLength }: Lock) => holders.length > 0 && queueLength === position
    yield* untilResponds(node, "/v1/locks/queue?consistency=linearizable", isQueued)
  }
})

export const assertGrantedInOrder = Effect.fnUntraced(function*(programs: Programs) {
  for (const program of programs) {
    yield* untilPrints(program, /"did":"granted","lock":"queue"/, timeoutMillis)
    yield* program.write("release\n")
  }
})

export const end = Effect.fnUntraced(function*(programs: Programs) {
  for (const { write } of programs) yield* write("end\n")
  for (const program of programs) yield* untilPrints(program, /"did":"ended"/, timeoutMillis)
})
