/**
 * `holdfast check`: checks whether a token belongs to a current holder, and reports the result in its exit code too.
 */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { ExitWith } from "../CommandErrors.ts"
import { lost } from "../ExitCodes.ts"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import { expectedToken, parseToken, withHttpClient } from "../requests/HttpRequests.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  name: nameArgument,
  token: Argument.String("token").pipe(
    Argument.withDescription("The fencing token"),
    Argument.filterMap(parseToken, expectedToken)
  )
}

export const check = Command.make("check", flags, ({ json, name, nodes, token }) =>
  Effect.gen(function*() {
    const checked = yield* withHttpClient(
      nodes,
      name,
      (send) => send((client) => client.locks.check({ params: { name }, payload: { token } }))
    )
    const belongs = checked.valid ? "belongs" : "does not belong"
    const text = `Token ${token} ${belongs} to a current holder of ${JSON.stringify(name)}.`
    yield* show(json, checked, text)
    if (!checked.valid) return yield* new ExitWith({ code: lost, message: "" })
  })).pipe(Command.withDescription("Check whether a token belongs to a current holder of the lock"))
