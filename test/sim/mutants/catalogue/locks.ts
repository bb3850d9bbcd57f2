/**
 * Bugs in the rules of locks, sessions and retries, which the specification or a client detects.
 */
import type { Mutant } from "../Mutant.ts"

export const lockMutants: ReadonlyArray<Mutant> = [
  {
    name: "ending a session leaves its waiters queued",
    file: "lock/LockState.ts",
    from: "claim !== undefined; claim = session.firstClaim) {\n      if (claim.phase",
    to: "claim !== undefined; claim = claim.nextOfSession) {\n      if (claim.phase === \"waiting\") continue\n" +
      "      if (claim.phase"
  },
  {
    name: "a lease ends one clock tick early",
    file: "lock/LockState.ts",
    from: "this.time + session.ttlMs)",
    to: "this.time + session.ttlMs - 1)"
  },
  {
    name: "a lease ends within the millisecond of its deadline",
    file: "lock/ApplyEntry.ts",
    from: "due.deadline < state.time",
    to: "due.deadline <= state.time"
  },
  {
    name: "a lease survives the first entry after its deadline",
    file: "lock/ApplyEntry.ts",
    from: "due.deadline < state.time",
    to: "due.deadline < state.time - 1"
  },
  {
    name: "a renewal does not extend the deadline",
    file: "lock/SessionRules.ts",
    from: "  state.restartTtl(session)\n",
    to: ""
  },
  {
    name: "a shorter TTL shortens the session's other locks",
    file: "lock/SessionRules.ts",
    from: "firstClaim === lastClaim ? requested",
    to: "firstClaim !== undefined ? requested"
  },
  {
    name: "a log entry omits the TTL of a renewal",
    file: "node/codec/CommandBytes.ts",
    from: "command.account !== undefined || !isPlainRenewal(command)",
    to: "command.account !== undefined",
    drive: "node"
  },
  {
    name: "a renewal revives an expired session",
    file: "lock/SessionRules.ts",
    from: "  const living = state.sessions.get(session)\n  // Only a copy",
    to: "  const living = state.sessions.get(session) ?? " +
      "state.openSession(session, { ttlMs: 1_000, label: \"\" })\n  // Only a copy"
  },
  {
    name: "the holder is not notified of an immediate force-release",
    file: "lock/LossNotifications.ts",
    from: "  if (notice?.repeatsNotice !== true || ",
    to: "  if (notice?.repeatsNotice !== true || state.time > 0 || "
  },
  {
    name: "a client ignores the notice of a lock that has already ended",
    file: "client/engine/RevocationNotices.ts",
    from: "if (notice !== undefined) handle",
    to: "if (notice !== undefined && notice.endsInMs > 0) handle",
    drive: "node",
    needsTaking: true
  },
  {
    name: "a release does not check the session and owner",
    file: "lock/ReleaseRules.ts",
    from: "const isOwnGrant = holder?.session === session && (owner === undefined || holder.owner === owner)",
    to: "const isOwnGrant = holder !== undefined"
  },
  {
    name: "a release frees the current holder regardless of the token",
    file: "lock/ReleaseRules.ts",
    from: "const holder = state.locks.get(lock)?.findHolder(token)\n" +
      "  const isOwnGrant = holder?.session === session && (owner === undefined || holder.owner === owner)",
    to: "const first = state.locks.get(lock)?.first\n  const holder = first?.phase === \"held\" ? first : undefined\n" +
      "  const isOwnGrant = holder !== undefined"
  },
  {
    name: "a release wakes no waiter",
    file: "lock/LockState.ts",
    from: "    this.deadlines.cancel(claim)\n    this.#left.push(claim.lock)",
    to: "    this.deadlines.cancel(claim)\n    if (claim.lock.isIdle) this.#left.push(claim.lock)"
  },
  {
    name: "the last waiter is served first",
    file: "lock/Lock.ts",
    from: "    const claim = this.firstWaiting!\n    claim.phase",
    to: "    let claim = this.firstWaiting!\n    if (this.waiting === 2) claim = claim.next!\n    claim.phase"
  },
  {
    name: "readers overtake a waiting writer",
    file: "lock/AcquireRules.ts",
    from: "  state.grantWaiters(claim.lock)\n  if",
    to: "  if (claim.mode === \"shared\" && claim.lock.mode === \"shared\" && claim.lock.firstWaiting !== claim) {\n" +
      "    const before = claim.lock.firstWaiting\n    claim.lock.firstWaiting = claim\n" +
      "    state.grantWaiters(claim.lock)\n" +
      "    claim.lock.firstWaiting = before\n  } else state.grantWaiters(claim.lock)\n  if"
  },
  {
    name: "a reader and a writer hold a lock together",
    file: "lock/Lock.ts",
    from: "return this.mode === mode && (mode === \"shared\" || this.permitsTaken + take <= this.permits)",
    to: "return mode === \"shared\" || this.permitsTaken + take <= this.permits"
  },
  {
    name: "a semaphore has one permit more than its limit",
    file: "lock/Lock.ts",
    from: "this.permitsTaken + take <= this.permits)",
    to: "this.permitsTaken + take <= this.permits + (this.permits > 1 ? 1 : 0))"
  },
  {
    name: "two grants of one entry have the same token",
    file: "lock/LockState.ts",
    from: "    this.lastToken++\n",
    to: "    if (lock.lastToken !== this.lastToken || this.lastToken === 0) this.lastToken++\n"
  },
  {
    name: "the lock-delay is skipped",
    file: "lock/LockState.ts",
    from: "if (lockDelayMs <= 0 ||",
    to: "if (lockDelayMs >= 0 ||"
  },
  {
    name: "the lock-delay also applies when a session is closed cleanly",
    file: "lock/LockState.ts",
    from: "claim.phase === \"held\" && how === \"expired\"",
    to: "claim.phase === \"held\" && how !== undefined"
  },
  {
    name: "the maximum hold time is ignored",
    file: "lock/LockState.ts",
    from: "if (maxHoldMs === undefined) this",
    to: "if (maxHoldMs !== -1) this"
  },
  {
    name: "a timed-out waiter keeps its place",
    file: "lock/ApplyEntry.ts",
    from: "      return state.leave(claim, { kind: \"WaitTimedOut\" })",
    to: "      return state.deadlines.cancel(claim)"
  },
  {
    name: "a retry goes to the end of the queue",
    file: "lock/AcquireRules.ts",
    from: "  if (claim !== undefined) return retry(state, claim, command)\n  enter",
    to: "  if (claim?.phase === \"waiting\" && claim.next !== undefined) state.abandon(claim, claim.attempt)\n" +
      "  else if (claim !== undefined) return retry(state, claim, command)\n  enter"
  },
  {
    name: "the outcome of a request is forgotten",
    file: "lock/SessionDedup.ts",
    from: "return this.#outcomes.get(seq) ?? (this",
    to: "return (this"
  },
  {
    name: "an acknowledged request is applied again",
    file: "lock/SessionDedup.ts",
    from: "if (seq !== undefined && seq <= Math.max(this.#seqDone, seqDone)) return \"Stale\"",
    to: ""
  },
  {
    name: "a retry of a successful release is rejected",
    file: "lock/ReleaseRules.ts",
    from: "recalled === undefined ? releaseIn(state, session, command) : { _tag: recalled.kind }",
    to: "recalled === undefined ? releaseIn(state, session, command) : { _tag: \"NotHolder\" }"
  },
  {
    name: "a cancellation releases a grant that was reported to another attempt",
    file: "lock/Claim.ts",
    from: "    if (this.attempt !== attempt) {\n",
    to: "    if (this.attempt !== attempt && this.phase !== \"held\") {\n"
  },
  {
    name: "a cancellation has no effect",
    file: "lock/ReleaseRules.ts",
    from: "claim !== undefined && state.abandon(claim, command.attempt)",
    to: "claim !== undefined && command.attempt === \"\" && state.abandon(claim, command.attempt)"
  },
  {
    name: "locks are granted between simultaneous expirations",
    file: "lock/ApplyEntry.ts",
    from: "    else state.endSession(due, due.hasClientLeft ? \"closed\" : \"expired\")\n",
    to: "    else state.endSession(due, due.hasClientLeft ? \"closed\" : \"expired\")\n    state.wake()\n"
  },
  {
    name: "the deadline heap loses its order",
    file: "data/DeadlineHeap.ts",
    from: "    this.#rise(item)\n",
    to: "    if (item.slot > 6) this.#rise(item)\n"
  },
  {
    name: "a new leader continues from its local clock",
    file: "node/time/LeaderClock.ts",
    from: "  micros: stampMax * 1000,",
    to: "  micros: Math.max(stampMax, Math.floor(monotonicMillis)) * 1000,"
  },
  {
    name: "a leader's clock runs 10% too fast",
    file: "node/time/LeaderClock.ts",
    from: "  const step = Math.min(elapsed, stepMillisMax * 1000)",
    to: "  const step = Math.min(Math.floor(elapsed * 1.1), stepMillisMax * 1000)"
  }
]
