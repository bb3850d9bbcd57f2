/** A Next.js route that runs one request at a time per customer. */
import { getLocks } from "@/lib/locks"
import { isTransient } from "@/lib/transient"
import { syncCustomer } from "@/lib/work"
import { LockLost } from "holdfast/promise"

export async function POST(request: Request): Promise<Response> {
  const { customer } = await request.json()
  const locks = await getLocks()
  try {
    const options = { wait: "30 seconds" } as const
    return Response.json(await locks.withLock(`customers/${customer}`, options, (held) => syncCustomer(customer, held)))
  } catch (error) {
    if (!(isTransient(error) || error instanceof LockLost)) throw error
    return new Response("Try again", { status: 503 })
  }
}
