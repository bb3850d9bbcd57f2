/**
 * HTTP requests used by the `auth`, `key` and `cluster-key` commands.
 */
import { Effect, type Option } from "effect"
import { anonymous, type DeclaredAccount } from "../../access/AccessState.ts"
import { Permissions } from "../../access/Permissions.ts"
import type { LockPage } from "../../api/LockEndpoints.ts"
import { InvalidRequest } from "../../api/Problems.ts"
import { type ApiClient, makeApiClient } from "../../client/transport/HttpOperations.ts"
import { ExitWith } from "../CommandErrors.ts"
import { failed, notAllowed } from "../ExitCodes.ts"
import { warn } from "../output/Print.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { withHttpClient } from "./HttpRequests.ts"

/** Sends one request. If the node rejects it, the node's message is shown unchanged. */
export const accessRequest = <A, E>(
  nodes: Option.Option<string>,
  operation: (client: ApiClient) => Effect.Effect<A, E>
) => withHttpClient(nodes, null, (one) => Effect.mapError(one(operation), toExitError))

const toExitError = <E>(error: E): E | ExitWith => {
  if (!(error instanceof Error) || !("status" in error) || !("detail" in error)) return error
  const status = Number(error.status)
  if (status === 401 || status === 403) return new ExitWith({ code: notAllowed, message: String(error.detail) })
  return status === 404 || status === 409 ? new ExitWith({ code: failed, message: String(error.detail) }) : error
}

export interface MemberResponse<A> {
  readonly nodeId: string
  /** The member's response, or null if the member did not respond. */
  readonly response: A | null
}

/** Sends a request to every member, to read state that is not replicated. */
export const requestFromEach = Effect.fnUntraced(function*<A, E>(
  nodes: Option.Option<string>,
  request: (client: ApiClient) => Effect.Effect<A, E>
) {
  const { members } = yield* accessRequest(nodes, (client) => client.cluster.members())
  const one = ({ http, nodeId }: typeof members[number]) =>
    http === null
      ? Effect.succeed<MemberResponse<A>>({ nodeId, response: null })
      : makeApiClient(`https://${http}`).pipe(
        Effect.flatMap(request),
        Effect.timeout("3 seconds"),
        Effect.match({
          onSuccess: (response): MemberResponse<A> => ({ nodeId, response }),
          onFailure: () => ({ nodeId, response: null })
        })
      )
  return yield* Effect.forEach(members, one, { concurrency: "unbounded" })
})

/**
 * Lists the locks that have a holder accepted by `matches`, to show which locks a permission change would affect. For
 * an unauthenticated holder, the account is undefined.
 */
export const locksHeld = Effect.fnUntraced(function*(
  nodes: Option.Option<string>,
  matches: (name: string, account: string | undefined) => boolean
) {
  const held = new Set<string>()
  yield* forEachHolder(nodes, (name, account) => matches(name, account) && held.add(name))
  return [...held]
})

const forEachHolder = Effect.fnUntraced(function*(
  nodes: Option.Option<string>,
  visit: (name: string, account: string | undefined) => unknown
) {
  let cursor: string | null = null
  let limit = 1_000
  // A node rejects a limit above its `pageLengthMax` setting, so the limit is halved until the node accepts it.
  const readPage = (client: ApiClient) =>
    Effect.suspend(() =>
      client.locks.list({ query: { prefix: "", limit, consistency: "stale", ...(cursor === null ? {} : { cursor }) } })
    ).pipe(Effect.retry({ while: (error) => rejectsLimit(error) && (limit = Math.floor(limit / 2)) > 0 }))
  do {
    const page: LockPage = yield* accessRequest(nodes, readPage)
    for (const { holders, name } of page.locks) {
      for (const { account } of holders) visit(name, account)
    }
    cursor = page.cursor
  } while (cursor !== null)
})

/** Warns of the locks that accounts hold but may no longer acquire, because nothing tells their holders to stop. */
export const warnOfLocksStillHeld = Effect.fnUntraced(function*(
  nodes: Option.Option<string>,
  accounts: ReadonlyArray<Pick<DeclaredAccount, "account" | "may">>
) {
  if (accounts.length === 0) return
  const permissions = new Map(accounts.map(({ account, may }) => [account, new Permissions(may)]))
  const heldBy = new Map<string, Set<string>>()
  yield* forEachHolder(nodes, (name, account = anonymous) => {
    if (permissions.get(account)?.allows("acquire", name) !== false) return
    heldBy.set(account, (heldBy.get(account) ?? new Set<string>()).add(name))
  })
  for (const [account, names] of heldBy) {
    yield* warn(
      `${account} can no longer acquire these locks, but holds them until it releases them: ` +
        `${truncatedList([...names])}. To force-release one: holdfast free NAME. ` +
        `To revoke the account with all its keys and locks: holdfast key revoke ${account} --now`
    )
  }
})

const rejectsLimit = (error: unknown): boolean => error instanceof InvalidRequest && error.field === "limit"

const listedMax = 10

export const truncatedList = (names: ReadonlyArray<string>): string =>
  escapeForTerminal(names.slice(0, listedMax).join(", ")) +
  (names.length > listedMax ? ` and ${names.length - listedMax} more` : "")
