/** Starts one limited call for each line of the input, and prints its result. "stuck" cannot be canceled. */
import type { Held } from "holdfast/promise"
import { createInterface } from "node:readline"
import { locks } from "../locks.ts"
import { work } from "../work.ts"
import { limited } from "./limit.ts"

const input = createInterface({ input: process.stdin })
const stopping = new AbortController()
const stop = () => {
  input.close()
  stopping.abort()
}
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, stop)

const calls = new Set<Promise<unknown>>()
for await (const name of input) {
  const geocode = ({ signal, token }: Held) => work(name, name === "stuck" ? { token } : { signal, token })
  const call = limited(geocode, stopping.signal).catch(String).then(console.log)
  calls.add(call)
  void call.then(() => calls.delete(call))
}
await Promise.all(calls)
await locks.close()
