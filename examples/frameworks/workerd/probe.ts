/** A Worker that takes a lock with the client options in the request, and responds with the result or the error. */
import { type Client, type ClientOptions, createClient } from "holdfast/promise"

interface Probe {
  readonly options: ClientOptions
  readonly wait: number
  /** Where the client lives. The default is the request. */
  readonly owner?: "module" | "object"
}

const tryLock = async (client: Client, wait: number): Promise<Response> =>
  new Response(await client.withLock("customers/probe", { wait }, () => "held").catch(String))

/** Reuses its client. This is correct only if workerd runs the instance as a Durable Object. */
export class SharedClient {
  #client: Client | undefined

  async fetch(request: Request): Promise<Response> {
    const { options, wait }: Probe = await request.json()
    return tryLock(this.#client ??= await createClient(options), wait)
  }
}

const inModule = new SharedClient()

export default {
  async fetch(request: Request, env: { OBJECTS: { getByName(name: string): SharedClient } }): Promise<Response> {
    const { options, owner, wait }: Probe = await request.clone().json()
    if (owner !== undefined) return (owner === "module" ? inModule : env.OBJECTS.getByName("one")).fetch(request)
    await using client = await createClient(options)
    return await tryLock(client, wait)
  }
}
