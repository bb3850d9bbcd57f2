/**
 * Asks the cluster to end a session, so that nobody has to wait for its TTL. Calls `done` when the cluster has
 * answered, or after a while: then it goes on in the background.
 */
import type { Settled } from "./Call.ts"
import type { ClientSession } from "./ClientSession.ts"
import { unlooked } from "./Undecided.ts"

export const endInCluster = (session: ClientSession, done: () => void): void => {
  const { engine, ttlMillis } = session.options
  const until = engine.now + ttlMillis
  const call = {
    session,
    waits: false,
    undecided: unlooked,
    operation: (id: number) => ({ _tag: "EndSession", id }) as const
  }
  let isDone = false
  const finish = () => {
    if (!isDone) done()
    isDone = true
  }
  const goOn = (settled: Settled) => {
    finish()
    // The caller waits no longer, and the call goes on.
    if (settled._tag === "TimedOut") engine.submit({ ...call, deadline: until, settle: () => {} })
  }
  engine.submit({ ...call, deadline: Math.min(until, engine.now + endMillisMax), settle: goOn, onRejected: finish })
}

const endMillisMax = 5_000
