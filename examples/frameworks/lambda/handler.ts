/** A handler for AWS Lambda, or another platform that freezes its processes. */
import type { Context } from "aws-lambda"
import { createClient } from "holdfast/promise"
import { syncCustomer } from "../work.ts"

const locks = await createClient({ nodes: process.env["HOLDFAST_NODES"]!.split(","), ttl: "10 seconds" })

export const handler = async ({ customer }: { customer: string }, context: Context): Promise<string> => {
  // Stops the wait or the work two seconds before the function's timeout, which leaves time for the release.
  const signal = AbortSignal.timeout(Math.max(0, context.getRemainingTimeInMillis() - 2000))
  return await locks.withLock(`customers/${customer}`, { signal }, (held) => syncCustomer(customer, held))
}
