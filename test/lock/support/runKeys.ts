/**
 * Adds run keys to the commands of a random history. Every choice depends only on the request ID, so a duplicate of a
 * command stays a duplicate.
 */
import { acquireParamsOf } from "../../../src/lock/AcquireParams.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { forget } from "./commands.ts"

/** Requests that are close together mostly share a key. Keys recur, so that late triggers are frequent. */
const keyOf = (count: number): string => `key ${(Math.floor(count / 25) + Number(count % 5 === 0)) % 4}`

export const withRunKeys = (commands: ReadonlyArray<LockCommand>): ReadonlyArray<LockCommand> =>
  commands.map((command) => {
    if (command._tag === "Tick") return command
    const count = Number(command.request.slice(1))
    switch (command._tag) {
      case "Acquire": {
        if (count % 7 === 0 || command.owner.startsWith("crowd")) return command
        const exclusive = { ...command.params, mode: "exclusive", permits: 1, take: 1 } as const
        return { ...command, params: acquireParamsOf({ ...exclusive, runKey: keyOf(count) }) }
      }
      case "Release":
        return count % 5 === 0 ? command : { ...command, complete: true }
      case "SetValue": {
        if (count % 3 === 0) return command
        const key = count % 4 === 0 ? {} : { runKey: keyOf(count) }
        const isPrefix = count % 5 === 0
        return forget(command.request, isPrefix ? "" : command.lock, { ...key, ...isPrefix && { byPrefix: true } })
      }
      default:
        return command
    }
  })
