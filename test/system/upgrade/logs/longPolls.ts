/**
 * Adds long polls to a random log. The generators of the releases rarely retry an acquire while it still waits, but an
 * HTTP client does so all the time, and declares the locks that it holds.
 */
import { Struct } from "effect"
import { RequestId } from "../../../../src/lock/Identifiers.ts"
import type { Acquire } from "../../../../src/lock/LockCommand.ts"
import type { Log } from "./randomLogs.ts"

interface Grant {
  readonly acquire: Acquire
  readonly token: number
}

/** Every other entry also retries the latest acquires that have no reply yet. */
export function* withLongPolls(log: Log): Log {
  const waiting = new Map<string, Acquire>()
  const grants: Array<Grant> = []
  for (let next = log.next(), index = 0; !next.done; index++) {
    const polled = index % 2 === 0 ? [...waiting.values()].slice(-3) : []
    const commands = [...next.value.commands, ...polled.map((acquire) => retryOf(acquire, grants))]
    for (const command of commands) if (command._tag === "Acquire") waiting.set(command.request, command)
    const settled = yield { ...next.value, commands }
    for (const { reply, request } of settled) {
      const acquire = waiting.get(request)
      if (acquire !== undefined && reply._tag === "Granted") grants.push({ acquire, token: reply.token })
      waiting.delete(request)
    }
    next = log.next(settled)
  }
}

const retryOf = (acquire: Acquire, grants: ReadonlyArray<Grant>): Acquire => {
  const holding = grants.filter((grant) => grant.acquire.session === acquire.session)
    .map((grant) => ({ name: grant.acquire.lock, token: grant.token }))
  const retry = { ...Struct.omit(acquire, ["seq"]), request: RequestId.make(`${acquire.request}+`) }
  // The parameters were named `wish` before 0.3.0. The first release has neither field, and no `holding`.
  const field = ["params", "wish"].find((name) => name in acquire) as "params" | undefined
  return field === undefined || holding.length === 0 ? retry : { ...retry, [field]: { ...acquire[field], holding } }
}
