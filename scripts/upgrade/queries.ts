/**
 * What the check asks nodes over HTTP, in words that both releases know.
 */
import type { Node } from "./processes.ts"

const ask = async ({ http }: Node, path: string) => {
  const answer = await fetch(`${http}${path}`)
  const text = await answer.text()
  if (!answer.ok) throw new Error(`${path} got ${answer.status}: ${text}`)
  return JSON.parse(text)
}

export const leaderOf = async (node: Node): Promise<string> => (await ask(node, "/cluster/status")).leaderId

/** How many clients wait for a lock; -1 if it is not held. */
export const waitersOf = async (node: Node, lock: string): Promise<number> => {
  const { holders, queueLength } = await ask(node, `/v1/locks/${lock}?consistency=linearizable`)
  return holders.length === 0 ? -1 : queueLength
}

interface Listed {
  readonly name: string
  readonly holders: ReadonlyArray<{ readonly token: number }>
}

/** Each holder of the locks whose names begin so, as `lock token`. */
export const holdersOf = async (node: Node, prefix: string): Promise<ReadonlyArray<string>> => {
  const { locks }: { readonly locks: ReadonlyArray<Listed> } = await ask(node, `/v1/locks?limit=1000&prefix=${prefix}`)
  return locks.flatMap(({ holders, name }) => holders.map(({ token }) => `${name} ${token}`)).toSorted()
}
