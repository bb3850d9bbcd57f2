/**
 * Administrative operations performed under load: a leadership transfer, a snapshot, and the removal of a node that
 * then rejoins with an empty disk. Every outcome is reported.
 */
import { Effect, Random } from "effect"
import { rmSync } from "node:fs"
import type { Reply } from "../../../support/Http.ts"
import { leaderOf, statusOf } from "../../../support/NodeStatus.ts"
import type { TestNode } from "../../../support/TestNode.ts"
import { until } from "../../../support/Until.ts"

/** Null on success, otherwise the cluster's error. */
type Outcome = string | null

export interface Operation {
  readonly name: string
  /** Whether the operation terminates a process. */
  readonly ends: boolean
  readonly run: (nodes: ReadonlyArray<TestNode>) => Effect.Effect<Outcome>
}

const responseMillisMax = 15_000
const promotionMillisMax = 60_000

const ask = (node: TestNode, method: string, path: string, body?: object): Effect.Effect<Reply> =>
  node.request(method, path, body).pipe(
    Effect.timeout(responseMillisMax),
    Effect.orElseSucceed(() => ({ status: 0, body: { title: `no response within ${responseMillisMax} ms` } }))
  )

const refusal = ({ body, status }: Reply): string => `${status} ${String(body["title"])}: ${String(body["detail"])}`

const outcome = (reply: Reply): Outcome => reply.status === 200 || reply.status === 202 ? null : refusal(reply)

/** Two different nodes: the subject of an operation, and the node that receives the request. */
const two = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const at = yield* Random.nextIntBetween(0, nodes.length - 1)
  const one = nodes[at]
  const other = nodes[(at + 1) % nodes.length]
  return one && other ? [one, other] as const : yield* Effect.die(new Error("two nodes are required"))
})

const transfer: Operation = {
  name: "leadership transfer",
  ends: false,
  run: Effect.fnUntraced(function*(nodes) {
    const [, asked] = yield* two(nodes)
    return outcome(yield* ask(asked, "POST", "/cluster/leader/transfer", {}))
  })
}

const snapshot: Operation = {
  name: "snapshot",
  ends: false,
  run: Effect.fnUntraced(function*(nodes) {
    const [, asked] = yield* two(nodes)
    return outcome(yield* ask(asked, "POST", "/cluster/snapshot"))
  })
}

/** May remove the leader, which keeps leading until the removal is committed (§4.2.2). */
const replace: Operation = {
  name: "removal and rejoin with an empty disk",
  ends: true,
  run: Effect.fnUntraced(function*(nodes) {
    const [node, asked] = yield* two(nodes)
    const others = nodes.filter((other) => other !== node)
    const remove = ask(asked, "DELETE", `/cluster/members/${node.nodeId}`)
    const answer = yield* remove
    const refused = outcome(answer)
    // After an unknown outcome the node may have been removed, and must then rejoin.
    if (refused !== null && !(isUnknown(answer) && (yield* completeRemoval(remove)))) return refused
    if (node.isRunning()) yield* node.kill("SIGTERM")
    yield* Effect.sync(() => rmSync(node.dataDir, { recursive: true, force: true }))
    yield* node.startWith(["--join"])
    return yield* until("the node is a voter", isVoter(others, node), promotionMillisMax).pipe(
      Effect.as(null),
      Effect.catch(({ message }) => Effect.succeed(message))
    )
  })
}

const isUnknown = ({ status }: Reply): boolean => status === 0 || status === 504

const decisionMillisMax = 120_000

/**
 * Retries a removal until the node is no longer a member. The first attempt may take effect much later, and a node that
 * is removed without rejoining would be missing for the rest of the run.
 */
const completeRemoval = (remove: Effect.Effect<Reply>): Effect.Effect<boolean> => {
  const isRemoved = Effect.map(remove, ({ status }) => status === 200 || status === 404 ? true : null)
  return Effect.isSuccess(until("the node is no longer a member", isRemoved, decisionMillisMax))
}

const isVoter = Effect.fnUntraced(function*(others: ReadonlyArray<TestNode>, { nodeId }: TestNode) {
  const leader = yield* leaderOf(others)
  const status = leader === null ? null : yield* statusOf(leader)
  return status?.members.some((member) => member.nodeId === nodeId && member.voter) ? true : null
})

export const operations: ReadonlyArray<Operation> = [transfer, transfer, snapshot, replace]
