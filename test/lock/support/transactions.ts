/** Builders for the transactions of Redis and etcd clients, and a seeded generator that mixes them into histories. */
import { FencingToken, RequestId, SessionHash } from "../../../src/lock/Identifiers.ts"
import type { KeyOperation, KeyRange, KeyTxn, KeyValue } from "../../../src/lock/keys/EtcdTxnSchemas.ts"
import type { Expectation, LockChange, LockCommand, TransactStep } from "../../../src/lock/LockCommand.ts"
import type { LockTable } from "../../../src/lock/LockTable.ts"
import { name } from "./commands.ts"
import { lockNames } from "./History.ts"

export const keyTxn = (request: string, txn: Partial<KeyTxn> = {}): LockCommand => ({
  _tag: "KeyTxn",
  request: RequestId.make(request),
  txn: { compare: [], success: [], failure: [], ...txn }
})

export const prefix = (lock: string): KeyRange => ({ start: `${lock}/`, end: `${lock}0` })

/** The queue key of a session is named after the session. */
export const putKey = (session: string, lock = "l", value = ""): KeyOperation => ({
  _tag: "Put",
  range: { start: `${lock}/${session}` },
  value,
  lease: { id: "7", session: SessionHash.make(session), lock: name(lock), owner: `lease ${session}` }
})

export const deleteKey = (session: string, lock = "l"): KeyOperation => ({
  _tag: "Delete",
  range: { start: `${lock}/${session}` }
})

/** The keys of a range in the order of their create revisions. */
export const keysIn = (table: LockTable, range: KeyRange, account?: string): ReadonlyArray<KeyValue> => {
  const success = [{ _tag: "Get", range, sortTarget: "createRevision", sortOrder: "ascend" }] as const
  const outcome = table.readKeys({ compare: [], success, failure: [], ...(account !== undefined && { account }) })
  if (outcome._tag === "Rejected") throw new Error(outcome.reason)
  return outcome.results[0]!.kvs
}

export const transact = (
  request: string,
  expect: ReadonlyArray<Expectation>,
  changes: ReadonlyArray<LockChange>
): LockCommand => ({ _tag: "Transact", request: RequestId.make(request), expect, changes })

export const transactBatch = (request: string, ...steps: ReadonlyArray<TransactStep>): LockCommand => ({
  _tag: "TransactBatch",
  request: RequestId.make(request),
  steps
})

export const take = (lock: string, session: string, ttlMs = 40): LockChange => ({
  _tag: "Take",
  lock: name(lock),
  session: SessionHash.make(session),
  ttlMs,
  label: session,
  value: session
})

const picker = (random: () => number) => <A>(all: ReadonlyArray<A>): A => all[Math.floor(random() * all.length)]!

/** One transaction that fits the table's current state most of the time. */
export const randomTransaction = (table: LockTable, request: string, random: () => number): LockCommand => {
  const oneOf = picker(random)
  const [session, lock] = [oneOf(["ann", "bob", "cy"]), oneOf(lockNames)]
  if (random() < 0.6) {
    const compare = [{
      range: { start: `${lock}/${session}` },
      target: "createRevision",
      result: "=",
      operand: 0
    }] as const
    const otherwise = oneOf([putKey(session, lock, request), deleteKey(session, lock)])
    return keyTxn(request, { compare, success: [putKey(session, lock)], failure: [otherwise] })
  }
  if (random() < 0.6) {
    return { _tag: "Transact", request: RequestId.make(request), ...randomStep(table, request, random) }
  }
  const steps = [0, 1, 2, 3].map((at): TransactStep =>
    random() < 0.4
      ? { expect: [], changes: [take(oneOf([...lockNames, name("x")]), `${request} ${at}`)], ifFree: true }
      : randomStep(table, `${request}.${at}`, random)
  )
  return transactBatch(request, ...steps)
}

const randomStep = (table: LockTable, request: string, random: () => number): TransactStep => {
  const oneOf = picker(random)
  const locks = [oneOf(lockNames), oneOf([...lockNames, name("x"), name("y")])]
  const { keys } = table.keys(locks, table.time)
  const expect = locks.map((lock, at): Expectation => {
    const { busy, holder } = keys[at]!
    if (holder === null) return oneOf([{ lock }, { lock, busy }, { lock, busy }, { lock, busy: !busy }])
    const { deadline = Infinity, session, token } = holder
    if (random() < 0.3) return { lock, session, token: FencingToken.make(token + oneOf([0, 0, 1])) }
    return { lock, session, deadline: deadline + oneOf([0, 0, 0, 0, 1]) }
  })
  // Sometimes the second lock is only read, so that its expectation alone decides the outcome.
  const changes = expect.slice(0, oneOf([1, 2, 2])).map(({ lock, session }, at): LockChange => {
    if (session === undefined) return take(lock, `${request} ${at}`, oneOf([40, Infinity]))
    // The sessions of etcd clients keep their hashes.
    const renamed = session.includes(" ") && { newSession: SessionHash.make(`${request} ${at}`) }
    return oneOf<LockChange>([
      { _tag: "Update", lock, session, ttlMs: oneOf([300, 2_000]) },
      { _tag: "Update", lock, session, value: request, ...renamed },
      renamed ? { _tag: "Release", lock, session } : { _tag: "Update", lock, session }
    ])
  })
  return { expect, changes }
}
