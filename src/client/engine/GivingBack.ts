/**
 * Gives back a grant that no caller has had, in a session that the client has given up. The cluster keeps that session
 * until its other locks are released. Until then this grant would block the client itself.
 */
import type { ClientSession } from "./ClientSession.ts"
import { notOfCaller, unlooked } from "./Undecided.ts"

/** When the cluster has ended the session, and so all that is left in it. Unknown while the client renews it. */
export const endOf = ({ hasEnded, options: { engine, ttlMillis } }: ClientSession): number =>
  hasEnded ? engine.now + ttlMillis : Infinity

/** How an acquire leaves the queue. */
export const leaving = (session: ClientSession) => (
  { session, deadline: endOf(session), waits: false, undecided: notOfCaller, isCleanup: true }
)

interface Unheard {
  readonly session: ClientSession
  readonly name: string
  readonly owner: string
  readonly token: number
}

export const giveBack = ({ name: lock, owner, session, token }: Unheard): void => {
  const seq = session.nextSeq()
  session.options.engine.submit({
    session,
    operation: (id) => ({ _tag: "Release", id, seq, lock, owner, token }),
    deadline: endOf(session),
    waits: false,
    undecided: unlooked,
    isCleanup: true,
    settle: () => session.seqs.done(seq)
  })
}
