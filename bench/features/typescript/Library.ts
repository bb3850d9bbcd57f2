/**
 * The TypeScript package. It uses RPC or the streaming API, depending on the address.
 */
import type * as Holdfast from "../../../src/promise.ts"
import type { Client } from "./Client.ts"

export const connect = async (library: string, address: string): Promise<Client> => {
  const { createClient }: typeof Holdfast = await import(library)
  const client = await createClient({ nodes: [address] })
  const hold: Client["hold"] = (name, claim, work) => client.withLock(name, claim, ({ token }) => work(token))
  return {
    hold,
    share: hold,
    lead: (name, { value }, work) => client.elect(name, { value }).lead(({ token }) => work(token)),
    holdAll: (names, claim, work) => client.withLocks(names, claim, ({ locks }) => work(locks[0]!.token)),
    async once(name, key, claim, work) {
      const result = await client.once(name, key, claim, ({ token }) => work(token))
      return result.ran ? undefined : result.token
    },
    partitions: (name, count, options, work) => client.partitions(name, count, options, work),
    free: (name, token) => client.free(name, { token, within: 0 }),
    check: (name, token) => client.check(name, token),
    async *watch(prefix) {
      for await (const { data, event } of client.watch(prefix)) yield { event, ...data }
    },
    get: async (name) => (await client.get(name)).holders
  }
}
