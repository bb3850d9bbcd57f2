/** Invokes the handler as Lambda does, one event at a time. Reads an event from each line, and prints the result. */
import type { Context } from "aws-lambda"
import { createInterface } from "node:readline"
import { handler } from "./handler.ts"

for await (const line of createInterface({ input: process.stdin })) {
  const { event, timeoutMillis } = JSON.parse(line)
  const deadline = Date.now() + timeoutMillis
  const context = { getRemainingTimeInMillis: () => deadline - Date.now() } as Context
  console.log(await handler(event, context).catch(String))
}
