/**
 * Plausible bugs to inject into a lock table, to show that the comparison with the specification detects them. Each one
 * wraps `apply` and alters its input or output.
 */
import type { AcquireParams } from "../../../src/lock/AcquireParams.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import type { Settled } from "../../../src/lock/LockReply.ts"
import type { LockTable } from "../../../src/lock/LockTable.ts"
import { name, token } from "./commands.ts"

type InjectedBug = (table: LockTable) => LockTable["apply"]

export const noBug: InjectedBug = (table) => (time, commands) => table.apply(time, commands)

/** Rewrites or drops each command. */
const rewritingCommands =
  (as: (command: LockCommand, table: LockTable) => LockCommand | undefined): InjectedBug =>
  (table) =>
  (time, commands) => table.apply(time, commands.flatMap((command) => as(command, table) ?? []))

const rewritingReplies =
  (as: (settled: ReadonlyArray<Settled>) => ReadonlyArray<Settled>): InjectedBug => (table) => (time, commands) =>
    as(table.apply(time, commands))

/** Injects a bug that ignores the given acquire parameter. */
const without = (field: keyof AcquireParams): InjectedBug =>
  rewritingCommands((command) => {
    if (command._tag !== "Acquire") return command
    const others = Object.entries(command.params).filter(([other]) => other !== field)
    return { ...command, params: Object.fromEntries(others) as unknown as AcquireParams }
  })

export const injectedBugs: Readonly<Record<string, InjectedBug>> = {
  noBug,
  "a deadline expires 1 ms early": (table) => (time, commands) => table.apply(time + 1, commands),
  "nothing expires in an empty entry": (table) => (time, commands) =>
    commands.length === 0 ? [] : table.apply(time, commands),
  "a release ignores the token": rewritingCommands((command, table) => {
    const held = command._tag === "Release" ? table.lock(command.lock, table.time).holders[0]?.token : undefined
    return command._tag === "Release" && held !== undefined ? { ...command, token: held } : command
  }),
  "a release ignores the owner": rewritingCommands((command) => {
    if (command._tag !== "Release") return command
    const { owner: _, ...rest } = command
    return rest
  }),
  "waiters of an ended session get no reply": rewritingReplies((settled) =>
    settled.filter(({ reply }) => reply._tag !== "SessionExpired")
  ),
  "a retry does not shorten its wait": rewritingCommands((command) =>
    command._tag === "Acquire" ? { ...command, waitMs: Math.max(1, command.waitMs) } : command
  ),
  "a seq is not remembered": rewritingCommands((command) => {
    if (command._tag !== "Acquire" && command._tag !== "Release") return command
    const { seq: _, ...rest } = command
    return rest
  }),
  "seqDone is ignored": rewritingCommands((command) => {
    if (command._tag !== "Acquire" && command._tag !== "Release") return command
    const { seqDone: _, ...rest } = command
    return rest
  }),
  "the lock-delay is ignored": rewritingCommands((command) =>
    command._tag === "Acquire" ? { ...command, params: { ...command.params, lockDelayMs: 0 } } : command
  ),
  "maxHold is ignored": rewritingCommands((command) => {
    if (command._tag !== "Acquire") return command
    const { maxHoldMs: _, ...params } = command.params
    return { ...command, params }
  }),
  "Abandon ends the whole session": rewritingCommands((command) =>
    command._tag === "Abandon" ? { ...command, _tag: "EndSession" } : command
  ),
  "a renewal does not start a minimum hold": rewritingCommands((command) => {
    if (command._tag !== "RenewSession") return command
    const { leaves: _, ...renewal } = command
    return renewal
  }),
  "a renewal revives an ended session": rewritingCommands((command) =>
    command._tag === "RenewSession" ? { ...command, _tag: "OpenSession", ttlMs: 1_000, label: "risen" } : command
  ),
  "a renewal leaves the TTL as it is": rewritingCommands((command) => {
    if (command._tag !== "RenewSession") return command
    const { ttlMs: _, ...plain } = command
    return plain
  }),
  "a delayed duplicate renewal changes the TTL": rewritingCommands((command) => {
    if (command._tag !== "RenewSession") return command
    const { seq: _, ...rest } = command
    return rest
  }),
  "a TTL is shortened for all locks of a session": rewritingCommands((command, table) => {
    if (command._tag !== "RenewSession" || command.ttlMs === undefined) return command
    const own = table.sessions({ limit: 99 }, table.time).sessions.find(({ label }) => label === command.session)
    return own !== undefined && own.holds > 1 && own.ttlMs > command.ttlMs
      ? { ...command, _tag: "OpenSession", ttlMs: command.ttlMs, label: "" }
      : command
  }),
  "any session with the token can change the value": rewritingCommands((command, table) => {
    const own = command._tag === "SetValue" &&
      table.holders(command.lock, table.time).find(({ token }) => token === command.token)
    return own ? { ...command, session: own.session } : command
  }),
  "an acquire does not wait behind other waiters": rewritingCommands((command, table) =>
    command._tag === "Acquire" && table.lock(command.lock, table.time).queueLength > 0
      ? { ...command, waitMs: 0 }
      : command
  ),
  "every client is assumed to support notices": rewritingCommands((command) =>
    command._tag === "OpenSession" ? { ...command, notices: true } : command
  ),
  "an immediate force-release sends no notice": rewritingCommands((command) =>
    command._tag === "Free" || command._tag === "Acquire" ? { ...command, repeatsNotice: false } : command
  ),
  "a release does not acknowledge a loss": rewritingCommands((command) =>
    command._tag === "Release" ? { ...command, lock: name("another") } : command
  ),
  "wholeSession is ignored": rewritingCommands((command) =>
    command._tag === "Free" ? { ...command, wholeSession: false } : command
  ),
  "takeBackMs is ignored": without("takeBackMs"),
  "a grant takes one permit": without("take"),
  "resize is ignored": without("resize"),
  "deadlocks are not detected": without("holding"),
  "tokens wrap around": rewritingReplies((settled) =>
    settled.map(({ reply, request }) =>
      reply._tag === "Granted"
        ? { request, reply: { ...reply, token: token(reply.token % 50) } }
        : { request, reply }
    )
  )
}
