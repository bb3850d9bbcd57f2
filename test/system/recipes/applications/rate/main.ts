/** Starts one limited call for each line of the input, and prints its result. */
import { createInterface } from "node:readline"
import { locks } from "../locks.ts"
import { work } from "../work.ts"
import { limited } from "./limit.ts"

process.once("SIGTERM", () => void locks.close().then(() => process.exit()))

for await (const name of createInterface({ input: process.stdin })) {
  void limited((held) => work(name, held)).catch(String).then(console.log)
}
