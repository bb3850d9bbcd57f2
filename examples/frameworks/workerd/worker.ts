/** A Cloudflare Worker that runs one request at a time per customer. */
import { createClient, LockLost } from "holdfast/promise"
import { isTransient } from "../transient.ts"
import { syncCustomer } from "../work.ts"

interface Env {
  readonly HOLDFAST_URL: string
  readonly HOLDFAST_KEY: string
}

const sync = async (customer: string, env: Env): Promise<string> => {
  await using locks = await createClient({ nodes: [env.HOLDFAST_URL], key: env.HOLDFAST_KEY, ca: "default" })
  return await locks.withLock(`customers/${customer}`, { wait: "20 seconds" }, (held) => syncCustomer(customer, held))
}

export default {
  async fetch(request: Request, env: Env, context: { waitUntil(work: Promise<unknown>): void }): Promise<Response> {
    const { customer } = await request.json()
    const result = sync(customer, env)
    context.waitUntil(result) // Finishes the work and releases the lock, even if the caller disconnects.
    try {
      return Response.json(await result)
    } catch (error) {
      if (!(isTransient(error) || error instanceof LockLost)) throw error
      return new Response("Try again", { status: 503 })
    }
  }
}
