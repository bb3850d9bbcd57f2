/**
 * Bugs in force-release, semaphore permits and limits, and deadlock detection.
 */
import type { Mutant } from "../Mutant.ts"

export const advancedMutants: ReadonlyArray<Mutant> = [
  {
    name: "a takeBackMs of 0 force-releases the lock",
    file: "lock/AcquireParams.ts",
    from: "if (input.takeBackMs !== 0) return input",
    to: "if (input.takeBackMs !== -1) return input"
  },
  {
    name: "a force-released lock ends before its holder's lease",
    file: "lock/ForceReleaseRules.ts",
    from: "const ends = Math.max(state.time + options.withinMs, leaseEndOf(holder.session))",
    to: "const ends = state.time + options.withinMs"
  },
  {
    name: "a second force-release extends the grace period",
    file: "lock/ForceReleaseRules.ts",
    from: "if (ends < holder.deadline) {",
    to: "if (ends !== holder.deadline) {"
  },
  {
    name: "a revoked session can be renewed forever",
    file: "lock/Session.ts",
    from: "this.revocation !== undefined && this.revocation.until < time",
    to: "this.revocation !== undefined && this.revocation.until < 0"
  },
  {
    name: "a holder without revocation notices loses one lock instead of its session",
    file: "lock/ForceReleaseRules.ts",
    from: "return !wholeSession && supportsNotices(holder, options)",
    to: "return !wholeSession"
  },
  {
    name: "an acquire force-releases more holders than necessary",
    file: "lock/ForceReleaseRules.ts",
    from: "    if (needed <= 0) break\n",
    to: ""
  },
  {
    name: "a node restored from a snapshot sends no revocation notices",
    file: "lock/TableInsertion.ts",
    from: "  else if (claim.notice !== undefined) state.noticed.add(claim)\n",
    to: ""
  },
  {
    name: "a grant of several permits counts as one",
    file: "lock/Lock.ts",
    from: "this.permitsTaken + take <= this.permits)",
    to: "this.permitsTaken + 1 <= this.permits)"
  },
  {
    name: "a mutex can be resized into a semaphore",
    file: "lock/AcquireRules.ts",
    from: "if (lock.permits === 1 || requested === 1) return undefined",
    to: "if (requested === 1) return undefined"
  },
  {
    name: "a waiter stays queued after the limit drops below its permits",
    file: "lock/AcquireRules.ts",
    from: "    if (claim.take > permits) leaving",
    to: "    if (claim.take > 2 * permits) leaving"
  },
  {
    name: "a wait that closes a wait-for cycle is not rejected",
    file: "lock/AcquireRules.ts",
    from: "if (command.waitMs > 0 && circle === undefined) return",
    to: "if (command.waitMs > 0) return"
  }
]
