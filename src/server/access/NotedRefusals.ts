/**
 * Counts what the guard refuses, by right and reason, and writes one line to the log each minute for each account and
 * right. Labels and lines are so few that no caller can fill the memory or the disk with them.
 */
import { Clock, Effect, FiberSet } from "effect"
import type { AccessTable } from "../../access/AccessTable.ts"
import type { NotAllowed } from "../../api/LaterProblems.ts"
import { countDenial, type RefusalReason, Traffic } from "../metrics/Traffic.ts"
import { operationNames, permissionNames, problemNames } from "../PublicNames.ts"
import { callerFields, logAlways } from "./Audit.ts"
import type { Caller } from "./Caller.ts"
import { type Operation, required } from "./Required.ts"

const minuteMillis = 60_000

export const makeNote = Effect.fnUntraced(function*(access: () => AccessTable) {
  const traffic = yield* Traffic
  const clock = yield* Clock.Clock
  const run = yield* FiberSet.makeRuntime()
  const told = new Set<string>()
  let minute = 0

  const isFirst = (line: string): boolean => {
    const now = Math.floor(clock.currentTimeMillisUnsafe() / minuteMillis)
    if (now !== minute) told.clear()
    minute = now
    return !told.has(line) && told.add(line) !== undefined
  }

  return (caller: Caller, does: Operation, name: string | undefined, { _tag, detail }: NotAllowed): void => {
    const right = required[does]
    countDenial(traffic, right, reasonOf(caller, _tag))
    const who = callerFields(access(), caller)
    if (!isFirst(`${right} ${String(who["account"])}`)) return
    const what = {
      does: operationNames[does],
      ...(name !== undefined && { to: { lock: name } }),
      outcome: problemNames[_tag],
      reason: detail,
      right: permissionNames[right]
    }
    run(logAlways(Effect.annotateLogs(Effect.logWarning("Refused a caller"), { ...what, ...who })))
  }
})

const reasonOf = ({ key }: Caller, _tag: NotAllowed["_tag"]): RefusalReason => {
  if (_tag === "Forbidden") return "no-right"
  return key === null ? "no-key" : "bad-key"
}
