/** The harness's functions for programs and polling, as promises. */
import { Effect } from "effect"
import { runProgram } from "../../support/Process.ts"
import { until } from "../../support/Until.ts"

export { chart, root } from "../../../scripts/kubernetes/ValuesTable.ts"

/** Returns standard output. Rejects with both outputs unless the program exits with 0. */
export const run = async (program: string, args: ReadonlyArray<string>, input = ""): Promise<string> => {
  const { code, stderr, stdout } = await Effect.runPromise(runProgram(program, args, input))
  if (code !== 0) throw new Error(`${program} ${args.join(" ")} exited with ${code}:\n${stderr}${stdout}`)
  return stdout
}

export const kubectl = (...args: ReadonlyArray<string>): Promise<string> => run("kubectl", args)

/** Generous, because only a failure waits this long. */
export const timeoutSeconds = 300

/** Retries until `attempt` resolves. After the timeout, rejects with the last error. */
export const eventually = <A>(attempt: () => Promise<A>): Promise<A> => {
  const poll = Effect.tapError(Effect.tryPromise({ try: attempt, catch: String }), () => Effect.sleep(500))
  return Effect.runPromise(until("the attempt succeeds", poll, timeoutSeconds * 1000))
}
