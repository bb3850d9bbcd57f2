/**
 * Clients that write continuously. Each acquires and releases one lock after another on one node, over a keep-alive
 * connection. Every acquire and release is a write, timed until its response is complete.
 */
import { Effect } from "effect"
import type { Reply } from "../../test/support/Http.ts"
import * as KeepAlive from "../../test/support/KeepAlive.ts"
import { openSession } from "../../test/support/Locks.ts"
import { nowMillis } from "../../test/support/Now.ts"
import type { TestNode } from "../../test/support/TestNode.ts"

/** One write request. Its times are milliseconds on the monotonic clock. */
export interface Write {
  readonly node: string
  readonly sentAt: number
  readonly completedAt: number
  /** The HTTP status. Only 200 means that a quorum has the write on disk. */
  readonly status: number
}

export interface Writers {
  /** Starts another client of the node. The client stops when the scope closes. */
  readonly start: (node: TestNode) => Effect.Effect<void>
  /** All completed writes, in order of completion. */
  readonly writes: ReadonlyArray<Write>
  /** The send times of the writes in flight. */
  readonly open: () => ReadonlyArray<number>
}

const sessionTtlMs = 600_000

/** A counter that keeps lock names unique, because stopped clients may still hold locks. */
let generations = 0

/** Creates clients for these nodes, in a new session. */
export const make = Effect.fnUntraced(function*(nodes: readonly [TestNode, ...ReadonlyArray<TestNode>]) {
  const session = yield* openSession(nodes[0], sessionTtlMs, "bench")
  const clients = new Map<string, KeepAlive.KeepAlive>()
  for (const { host = "127.0.0.1", httpPort, nodeId } of nodes) {
    clients.set(nodeId, yield* KeepAlive.make(host, httpPort))
  }
  const writes: Array<Write> = []
  const open = new Set<{ readonly sentAt: number }>()
  const scope = yield* Effect.scope
  const generation = generations += 1
  let count = 0

  const timed = Effect.fnUntraced(function*(nodeId: string, path: string, body: object) {
    const client = clients.get(nodeId)
    if (client === undefined) return yield* Effect.die(new Error(`no client of ${nodeId}`))
    const sentAt = nowMillis()
    const mark = { sentAt }
    open.add(mark)
    const { body: answer, status } = yield* client.call("POST", path, body).pipe(
      Effect.orElseSucceed(() => noReply)
    )
    open.delete(mark)
    writes.push({ node: nodeId, sentAt, completedAt: nowMillis(), status })
    return answer["token"]
  })
  const cycle = Effect.fnUntraced(function*(nodeId: string) {
    const path = `/v1/locks/bench%2F${generation}%2F${count += 1}`
    const token = yield* timed(nodeId, `${path}/acquire`, { session })
    if (token !== undefined) yield* timed(nodeId, `${path}/release`, { session, token })
  })
  return {
    start: ({ nodeId }) => Effect.asVoid(Effect.forkIn(Effect.forever(cycle(nodeId)), scope)),
    writes,
    open: () => Array.from(open, ({ sentAt }) => sentAt)
  } satisfies Writers
})

const noReply: Reply = { status: 0, body: {} }
