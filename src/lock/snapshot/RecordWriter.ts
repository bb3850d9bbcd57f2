/**
 * Encodes one session, lock, claim (holder or waiter) or completion for a snapshot. `RecordReader` decodes it.
 *
 * The encoding does not depend on when the record is written: creation numbers, tokens and times are relative to the
 * snapshot header, which also keeps them short. Derived data (lists, counts, indexes, and the mapping from sequence
 * numbers to waiters) is omitted.
 */
import type { ByteWriter } from "../../data/ByteWriter.ts"
import { fitsCompactEncoding } from "../AcquireParams.ts"
import { Claim } from "../Claim.ts"
import { Completion } from "../Completions.ts"
import { Lock } from "../Lock.ts"
import type { CompletedRun, Deadlock } from "../LockReply.ts"
import type { TableRecord } from "../RecordList.ts"
import { Session } from "../Session.ts"
import type { Outcome, SessionDedup } from "../SessionDedup.ts"
import {
  claimFlags,
  extensionCodec,
  type Extensions,
  outcomeFlags,
  outcomeKinds,
  phases,
  recordKinds,
  sessionFlags,
  type SnapshotHeader
} from "./Format.ts"

export const writeRecord = (to: ByteWriter, record: TableRecord, moment: SnapshotHeader): void => {
  if (record instanceof Completion) return writeCompletion(to, record)
  const more = extensionsOf(record, moment)
  if (more !== undefined) extensionCodec.write(to, more)
  if (record instanceof Claim) writeClaim(to, record, moment)
  else if (record instanceof Lock) writeLock(to, record, moment)
  else writeSession(to, record, moment)
}

const extensionsOf = (record: Session | Lock | Claim, moment: SnapshotHeader): Extensions | undefined => {
  if (record instanceof Lock) return record.isResized ? { isResized: true } : undefined
  if (record instanceof Session) return sessionExtensionsOf(record, moment)
  const { key, notice, phase, params } = record
  const isNoticed = notice !== undefined && phase === "held"
  if (!isNoticed && fitsCompactEncoding(params) && key === undefined) return undefined
  return {
    ...(fitsCompactEncoding(params) ? undefined : { params }),
    ...(isNoticed ? { notice: notice as Notice } : undefined),
    ...(key && { key })
  }
}

const sessionExtensionsOf = ({ lost, revocation }: Session, moment: SnapshotHeader): Extensions | undefined => {
  if (revocation === undefined && lost.length === 0) return undefined
  const losses = lost.length === 0 ? undefined : { lost: lost as NonNullable<Extensions["lost"]> }
  if (revocation === undefined) return losses
  const { until, ...notice } = revocation
  return { revocation: { ...notice as Notice, forMs: until - moment.time }, ...losses }
}

type Notice = NonNullable<Extensions["notice"]>

const writeLock = (to: ByteWriter, { lastToken, name, permits }: Lock, moment: SnapshotHeader): void => {
  to.byte(recordKinds.lock)
  to.text(name)
  to.number(permits)
  to.number(lastToken === undefined ? 0 : moment.lastToken - lastToken + 1)
}

const writeCompletion = (to: ByteWriter, { account, lock, run }: Completion): void => {
  to.byte(recordKinds.completion)
  to.text(lock)
  writeRun(to, run)
  to.byte(account === undefined ? 0 : 1)
  if (account !== undefined) to.text(account)
}

const writeRun = (to: ByteWriter, { completedAtMs, label, runKey, token }: CompletedRun): void => {
  to.text(runKey)
  to.number(token)
  to.text(label)
  to.number(completedAtMs)
}

const writeClaim = (to: ByteWriter, claim: Claim, moment: SnapshotHeader): void => {
  const flags = flagsOf(claim)
  to.byte(recordKinds.claim)
  to.byte(flags)
  to.number(claim.order - claim.lock.order)
  if (flags & claimFlags.deadline) to.number(claim.deadline - moment.time)
  // For a lock-delay, only the position, mode and deadline are written, because its session may have ended.
  if (claim.phase === "delayed") return
  if (claim.phase === "held") to.number(moment.lastToken - claim.token!)
  to.number(claim.order - claim.session.order)
  to.number(moment.time - claim.since)
  if (claim.phase === "held") to.number(moment.wallMillis - claim.grantedWall)
  to.text(claim.owner)
  to.text(claim.attempt)
  to.number(claim.params.lockDelayMs)
  if (flags & claimFlags.value) to.text(claim.params.value!)
  if (flags & claimFlags.maxHold) to.number(claim.params.maxHoldMs!)
  if (flags & claimFlags.seq) to.number(claim.seq!)
  if (flags & claimFlags.older) writeOlder(to, claim)
}

const flagsOf = (claim: Claim): number => {
  let flags = phases.indexOf(claim.phase)
  if (claim.mode === "shared") flags |= claimFlags.shared
  if (claim.deadline !== Infinity) flags |= claimFlags.deadline
  if (claim.phase === "delayed") return flags
  if (claim.params.value !== undefined) flags |= claimFlags.value
  // The deadline of a grant includes its maxHold.
  if (claim.params.maxHoldMs !== undefined && claim.phase === "waiting") flags |= claimFlags.maxHold
  if (claim.seq !== undefined) flags |= claimFlags.seq
  if (claim.olderSeqs !== undefined || claim.olderAttempts !== undefined) flags |= claimFlags.older
  return flags
}

const writeOlder = (to: ByteWriter, { olderSeqs, olderAttempts }: Claim): void => {
  to.number(olderSeqs === undefined ? 0 : olderSeqs.length + 1)
  for (const seq of olderSeqs ?? []) to.number(seq)
  to.number(olderAttempts === undefined ? 0 : olderAttempts.length + 1)
  for (const attempt of olderAttempts ?? []) to.text(attempt)
}

const writeSession = (to: ByteWriter, session: Session, moment: SnapshotHeader): void => {
  const { account, boundTo, openedBy } = session
  const isImplicit = boundTo !== undefined && openedBy !== undefined
  to.byte(recordKinds.session)
  to.byte(
    (isImplicit ? sessionFlags.implicit : 0) | (session.memory === undefined ? 0 : sessionFlags.memory) |
      (session.supportsNotices ? sessionFlags.supportsNotices : 0) |
      (account === undefined ? 0 : sessionFlags.account) |
      (session.hasClientLeft ? sessionFlags.left : 0)
  )
  to.text(session.hash)
  to.text(session.label)
  to.number(session.ttlMs)
  to.number(session.deadline - moment.time)
  if (isImplicit) {
    to.text(boundTo)
    to.text(openedBy)
  }
  if (account !== undefined) to.text(account)
  if (session.memory !== undefined) writeMemory(to, session.memory)
}

const writeMemory = (to: ByteWriter, memory: SessionDedup): void => {
  const { outcomes, releases, seqDone } = memory.contents()
  const settled = outcomes.filter((entry): entry is [number, Outcome] => !(entry[1] instanceof Claim))
  to.number(seqDone + 1)
  to.number(settled.length)
  for (const [seq, outcome] of settled) {
    to.number(seq)
    writeOutcome(to, outcome)
  }
  to.number(releases.length)
  for (const release of releases) writeOutcome(to, release)
}

const writeOutcome = (to: ByteWriter, outcome: Outcome): void => {
  const { kind, lock, owner } = outcome
  const isShared = "mode" in outcome && outcome.mode === "shared"
  const flags = (isShared ? outcomeFlags.shared : 0) | (owner === undefined ? 0 : outcomeFlags.owner)
  to.byte(outcomeKinds.indexOf(kind) | flags)
  to.text(lock)
  if (owner !== undefined) to.text(owner)
  if ("token" in outcome) to.number(outcome.token)
  if ("permits" in outcome) to.number(outcome.permits)
  if ("circle" in outcome) writeCircle(to, outcome.circle)
  if ("run" in outcome) writeRun(to, outcome.run)
}

const writeCircle = (to: ByteWriter, circle: Deadlock["circle"]): void => {
  to.number(circle.length)
  for (const { label, name, token } of circle) {
    to.text(name)
    to.text(label)
    to.number(token ?? 0)
  }
}
