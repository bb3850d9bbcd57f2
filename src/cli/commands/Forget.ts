/**
 * `holdfast forget`: deletes the records of completed run keys, so that those runs can be repeated.
 */
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { expectedRunKey, isRunKey, nameArgument, warnOfWildcard } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import { withHttpClient } from "../requests/HttpRequests.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  name: nameArgument,
  key: Argument.String("key").pipe(
    Argument.withDescription("The run key (default: all keys)"),
    Argument.filter(isRunKey, expectedRunKey),
    Argument.optional
  ),
  prefix: Flag.Boolean("prefix").pipe(
    Flag.withDescription("Select all locks whose names start with NAME"),
    Flag.withDefault(false)
  )
}

export const forget = Command.make(
  "forget",
  flags,
  Effect.fnUntraced(function*({ json, key, name, nodes, prefix }) {
    if (prefix) yield* warnOfWildcard(name)
    const payload = {
      name,
      ...(Option.isSome(key) ? { runKey: key.value } : undefined),
      ...(prefix ? { byPrefix: true } : undefined)
    }
    // A retry could delete the record of a run that the first attempt has allowed.
    const result = yield* withHttpClient(
      nodes,
      name,
      (send) => send.withoutRetry(({ locks }) => locks.forgetNamed({ payload }))
    )
    const { forgotten } = result
    const locks = `${prefix ? "the locks that start with " : ""}${JSON.stringify(name)}`
    yield* show(json, result, `Forgot ${forgotten} run ${forgotten === 1 ? "key" : "keys"} of ${locks}.`)
  })
).pipe(
  Command.withDescription("Forget completed run keys, so that they can run again"),
  Command.withExamples([
    { command: "holdfast forget invoices 2026-01-31", description: "Allow this run to be repeated" },
    { command: "holdfast forget --prefix reports/", description: "Delete all records of the locks under reports/" }
  ])
)
