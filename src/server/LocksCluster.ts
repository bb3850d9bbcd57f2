/**
 * `Locks` over the cluster: requests become commands and queries of this node, and their outcomes become answers.
 *
 * This code makes session ids, and returns them only in the answer that opens the session. The log contains their
 * hash. If a client disconnects, no grant and no waiter of it remains.
 */
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { type InvalidRequest, type NodeTooOld, NotHolder } from "../api/Problems.ts"
import { FencingToken, LockName } from "../lock/Identifiers.ts"
import { RaftNode } from "../node/RaftNode.ts"
import { accountOf, CurrentCaller } from "./access/Caller.ts"
import { makeAcquire } from "./cluster/Acquiring.ts"
import { answered, makeChange } from "./cluster/Changing.ts"
import { Draining } from "./cluster/Draining.ts"
import { freedOf, freeOf } from "./cluster/Freeing.ts"
import { makePerform } from "./cluster/Performing.ts"
import * as Reads from "./cluster/Reads.ts"
import { searchOn } from "./cluster/Searching.ts"
import { makeNewSession, makeSessionOf } from "./cluster/SessionIds.ts"
import { makeWithdraw } from "./cluster/Withdrawing.ts"
import { Locks } from "./Locks.ts"
import { explainRestore } from "./RestorePeriod.ts"

export const layer = Layer.effect(
  Locks,
  Effect.gen(function*() {
    const node = yield* RaftNode
    const random = yield* SecureRandom.SecureRandom
    const draining = new Draining()
    const change = makeChange(node, draining)
    const newSession = makeNewSession(node, random)
    const perform = explainRestore(node, makePerform(node, draining, yield* makeWithdraw(node)))

    return Locks.of({
      openSession: Effect.fnUntraced(function*(asked, through = perform) {
        const caller = yield* CurrentCaller
        const { hashes, id } = yield* newSession(caller)
        const { expiresInMs, ttlMs } = yield* answered<"SessionOpened">((settle, parent) =>
          through({ ...asked, _tag: "OpenSession" }, { ...hashes, seqDone: undefined, caller, parent }, settle)
        )
        return { session: id, ttlMs, expiresInMs }
      }),
      acquire: makeAcquire(node, random, perform),
      sessionOf: makeSessionOf(node),
      perform,
      free: (name, asked) =>
        Effect.flatMap(CurrentCaller, (caller) => {
          const by = accountOf(node.access(), caller) ?? asked.label
          return change<"Freed", FreeRefusal>(freeOf(name, asked, by)).pipe(
            Effect.mapBoth({ onSuccess: freedOf, onFailure: orNobodyHolds })
          )
        }),
      onTold: node.onSettled,
      onNotice: node.onNotice,
      ...looks(node, draining),
      drain: draining.drain
    })
  })
)

type FreeRefusal = InvalidRequest | NodeTooOld | NotHolder

/** The usual words are about a release, and about the session of the caller. */
const orNobodyHolds = <E>(error: E): E | NotHolder =>
  error instanceof NotHolder
    ? new NotHolder({ detail: "Nobody holds this lock, or nobody with this token. Nothing was taken back." })
    : error

const looks = (node: RaftNode["Service"], draining: Draining) =>
  ({
    check: (name, token) =>
      draining.read(Reads.valid(node, { _tag: "Check", lock: LockName.make(name), token: FencingToken.make(token) })),
    holders: (name, consistency) =>
      draining.read(Reads.holders(node, { _tag: "Holders", lock: LockName.make(name) }, consistency)),
    claim: (name, session, owner, consistency) =>
      draining.read(Reads.claim(node, { _tag: "Claim", lock: LockName.make(name), session, owner }, consistency)),
    session: (session) => draining.read(Reads.session(node, { _tag: "Session", session })),
    keys: (names, consistency) =>
      draining.read(Reads.keys(node, { _tag: "Keys", locks: names.map((name) => LockName.make(name)) }, consistency)),
    readKeys: (txn) => draining.read(Reads.readKeys(node, { _tag: "KeyRead", txn })),
    get: (name, consistency) =>
      draining.read(Reads.lock(node, { _tag: "Lock", lock: LockName.make(name) }, consistency)),
    explain: (name, consistency) =>
      draining.read(Reads.explained(node, { _tag: "Explain", lock: LockName.make(name) }, consistency)),
    history: (name, consistency) =>
      draining.read(Reads.history(node, { _tag: "History", lock: LockName.make(name) }, consistency)),
    list: ({ consistency, cursor, limit, prefix }) =>
      draining.read(Reads.locks(node, {
        _tag: "Locks",
        prefix: prefix ?? "",
        limit,
        cursor: cursor === undefined ? null : LockName.make(cursor)
      }, consistency)),
    search: (options) => draining.read(searchOn(node, options)),
    sessions: ({ consistency, cursor, limit }) =>
      draining.read(Reads.sessions(node, { _tag: "Sessions", limit, cursor: cursor ?? null }, consistency))
  }) satisfies Partial<Locks["Service"]>
