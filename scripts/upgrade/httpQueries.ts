/**
 * HTTP queries that every release supports.
 */
import type { Node } from "./processes.ts"

const get = async ({ http }: Node, path: string) => {
  const response = await fetch(`${http}${path}`)
  const text = await response.text()
  if (!response.ok) throw new Error(`${path} got ${response.status}: ${text}`)
  return JSON.parse(text)
}

export const leaderOf = async (node: Node): Promise<string> => (await get(node, "/cluster/status")).leaderId

/** Returns the number of clients that wait for a lock, or -1 if the lock is not held. */
export const waitersOf = async (node: Node, lock: string): Promise<number> => {
  const { holders, queueLength } = await get(node, `/v1/locks/${lock}?consistency=linearizable`)
  return holders.length === 0 ? -1 : queueLength
}

interface Listed {
  readonly name: string
  readonly holders: ReadonlyArray<{ readonly token: number }>
}

/** Each holder of a lock with this prefix, as `lock token`. */
export const holdersOf = async (node: Node, prefix: string): Promise<ReadonlyArray<string>> => {
  const { locks }: { readonly locks: ReadonlyArray<Listed> } = await get(node, `/v1/locks?limit=1000&prefix=${prefix}`)
  return locks.flatMap(({ holders, name }) => holders.map(({ token }) => `${name} ${token}`)).toSorted()
}
