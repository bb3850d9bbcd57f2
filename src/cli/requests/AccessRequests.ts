/**
 * The requests behind the `auth`, `key` and `cluster-key` commands.
 */
import { Effect, type Option } from "effect"
import type { LockPage } from "../../api/Locks.ts"
import { type ApiClient, makeApiClient } from "../../client/transport/HttpOperations.ts"
import { ExitWith } from "../CommandErrors.ts"
import { failed, notAllowed } from "../ExitCodes.ts"
import { harmless } from "../output/TerminalEscape.ts"
import { askHttp } from "./HttpRequests.ts"

/** Sends one request. If the node rejects it, the node's message is shown unchanged. */
export const askAccess = <A>(
  nodes: Option.Option<string>,
  operation: (client: ApiClient) => Effect.Effect<A, unknown>
) => askHttp(nodes, null, (one) => Effect.mapError(one(operation), toldAs))

const toldAs = (error: unknown): unknown => {
  if (!(error instanceof Error) || !("status" in error) || !("detail" in error)) return error
  const status = Number(error.status)
  if (status === 401 || status === 403) return new ExitWith({ code: notAllowed, message: String(error.detail) })
  return status === 404 || status === 409 ? new ExitWith({ code: failed, message: String(error.detail) }) : error
}

export interface Answered<A> {
  readonly nodeId: string
  /** Null if the node did not respond. */
  readonly answer: A | null
}

/** Sends a request to every member, for state that is not replicated. */
export const askEach = Effect.fnUntraced(function*<A, E>(
  nodes: Option.Option<string>,
  question: (client: ApiClient) => Effect.Effect<A, E>
) {
  const { members } = yield* askAccess(nodes, (client) => client.cluster.members())
  const one = ({ http, nodeId }: typeof members[number]) =>
    http === null
      ? Effect.succeed<Answered<A>>({ nodeId, answer: null })
      : makeApiClient(`https://${http}`).pipe(
        Effect.flatMap(question),
        Effect.timeout("3 seconds"),
        Effect.match({
          onSuccess: (answer): Answered<A> => ({ nodeId, answer }),
          onFailure: () => ({ nodeId, answer: null })
        })
      )
  return yield* Effect.forEach(members, one, { concurrency: "unbounded" })
})

/**
 * The names of the locks with a matching holder, to show what a change of access affects. An unauthenticated holder has
 * no account.
 */
export const locksHeld = Effect.fnUntraced(function*(
  nodes: Option.Option<string>,
  isMeant: (name: string, account: string | undefined) => boolean
) {
  const held: Array<string> = []
  let cursor: string | null = null
  do {
    const query = { prefix: "", limit: 1_000, consistency: "stale" as const, ...(cursor === null ? {} : { cursor }) }
    const page: LockPage = yield* askAccess(nodes, (client) => client.locks.list({ query }))
    for (const { holders, name } of page.locks) {
      if (holders.some(({ account }) => isMeant(name, account))) held.push(name)
    }
    cursor = page.cursor
  } while (cursor !== null)
  return held
})

const namedMax = 10

export const firstOf = (names: ReadonlyArray<string>): string =>
  harmless(names.slice(0, namedMax).join(", ")) +
  (names.length > namedMax ? ` and ${names.length - namedMax} more` : "")
