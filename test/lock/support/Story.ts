/**
 * A scripted lock table that takes entries and renders each reply as one line of text, for readable assertions.
 */
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import type { Holder, LockReply, Settled } from "../../../src/lock/LockReply.ts"
import { type LockTable, makeLockTable } from "../../../src/lock/LockTable.ts"
import { name, open } from "./commands.ts"

export class Story {
  readonly table: LockTable = makeLockTable()

  /** Starts at time 0 with the given sessions, which map each session name to its TTL. */
  constructor(sessions: Readonly<Record<string, number>> = {}) {
    this.table.apply(0, Object.entries(sessions).map(([session, ttlMs]) => open(session, ttlMs)))
  }

  /** Applies one entry at `time`, and returns the settled requests as `request: outcome`. */
  at(time: number, ...commands: ReadonlyArray<LockCommand>): ReadonlyArray<string> {
    return this.table.apply(time, commands).map(line)
  }

  /** The holders of a lock and the length of its queue, as of the latest entry. */
  look(lock = "l"): string {
    const { holders, lockDelayLeftMs, queueLength } = this.table.lock(name(lock), this.table.time)
    return heldBy({ holders, lockDelayLeftMs, queueLength })
  }
}

const line = ({ reply, request }: Settled): string => `${request}: ${formatReply(reply)}`

const formatReply = (reply: LockReply): string => {
  switch (reply._tag) {
    case "Granted": {
      const hold = reply.holdEndsInMs === undefined ? "" : `, hold ends in ${reply.holdEndsInMs}`
      return `granted #${reply.token} for ${reply.expiresInMs}${hold}`
    }
    case "LockHeld":
      return heldBy(reply)
    case "ModeConflict":
      return `conflict with ${reply.mode} ${reply.permits}`
    case "SessionOpened":
    case "SessionRenewed":
      return `${reply._tag} for ${reply.expiresInMs}`
    case "Abandoned":
      return reply.withdrawn ? "withdrawn" : "not withdrawn"
    case "Released":
      if (reply.completed !== undefined) return reply.completed ? "completed" : "released without completion"
      return reply.ended === false ? "was over" : "Released"
    case "AlreadyDone":
      return `${reply.run.runKey} done by ${reply.run.label}#${reply.run.token}`
    case "Forgotten":
      return `forgot ${reply.count}${reply.cursor === null ? "" : `, up to ${reply.cursor}`}`
    default:
      return reply._tag
  }
}

interface Held {
  readonly holders: ReadonlyArray<Holder>
  readonly queueLength: number
  readonly lockDelayLeftMs: number
}

const heldBy = ({ holders, lockDelayLeftMs, queueLength }: Held): string => {
  const by = holders.length === 0
    ? "free"
    : `held by ${holders.map(({ label, token }) => `${label}#${token}`).join(" ")}`
  const queue = queueLength === 0 ? "" : `, ${queueLength} wait`
  const delay = lockDelayLeftMs === 0 ? "" : `, delay ${lockDelayLeftMs}`
  return by + queue + delay
}
