/**
 * The HTTP client of the dashboard: every request that it sends, typed by the schemas in `api/`.
 *
 * Paths are relative to the page, which may be served under a path prefix by a proxy.
 */
import type { WhoAmI } from "../api/AccessEndpoints.ts"
import type { ClientPage, Losses } from "../api/ClientEndpoints.ts"
import type { Transfer } from "../api/ClusterEndpoints.ts"
import type { Overview, Past } from "../api/ClusterOverview.ts"
import type { Explanation, History } from "../api/ExplainAndHistorySchemas.ts"
import type { AcquireAlone, Free, Freed, Grant, LockPage, LockView, Release } from "../api/LockEndpoints.ts"
import type { SearchOptions } from "../api/LockListQuery.ts"
import type { SessionPage } from "../api/SessionEndpoints.ts"
import { timeOfDay } from "./Format.ts"

/** The error for a request that received no HTTP response. */
export class NetworkError extends Error {}

/** The node, or a proxy in front of it, responded with an error. */
export class HttpError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

export const errorMessage = (error: unknown): string => error instanceof Error ? error.message : String(error)

/** Describes a failed command. The message stays on the page after its cause has ended, so it has a time. */
export const describeFailure = (error: unknown): string =>
  error instanceof NetworkError
    ? `The request got no response at ${timeOfDay(Date.now())}.`
    : `The request failed at ${timeOfDay(Date.now())}: ${errorMessage(error)}`

export interface Result<A> {
  readonly data: A
  /** How long the node had been without a leader, and therefore without updates. */
  readonly ageMs: number
}

/** A read that can be repeated. Queries with equal keys are interchangeable. */
export interface Query<A> {
  readonly key: string
  readonly load: () => Promise<Result<A>>
}

export const readTimeoutMs = 5000

/** The timeout of a command. It is long because starting a node can take this long to succeed or fail. */
const writeTimeoutMs = 20_000

const unauthenticatedListeners = new Set<() => void>()

/** Calls the listener when the node rejects the current login. Returns a function that unsubscribes. */
export const onUnauthenticated = (listener: () => void): () => void => {
  unauthenticatedListeners.add(listener)
  return () => unauthenticatedListeners.delete(listener)
}

/**
 * Parses a JSON response without validating it: the node encodes it with the same schemas, and validation would add
 * Effect to the bundle. Returns null if the text is not JSON, such as the error or login page of a proxy.
 */
export const parseJson = <A>(text: string): A | null => {
  try {
    return JSON.parse(text === "" ? "{}" : text)
  } catch {
    return null
  }
}

const fetchText = async (path: string, init: RequestInit) => {
  try {
    const response = await fetch(path, init)
    return { response, text: await response.text() }
  } catch {
    throw new NetworkError("The node that serves this page is not responding.")
  }
}

const send = async <A>(path: string, timeoutMs: number, init: RequestInit = {}): Promise<Result<A>> => {
  const { response, text } = await fetchText(path, { signal: AbortSignal.timeout(timeoutMs), ...init })
  const data = response.ok ? parseJson<A>(text) : null
  if (data !== null) return { data, ageMs: Number(response.headers.get("holdfast-age-ms") ?? 0) }
  // The listeners react by requesting `access/whoami`, so its own 401 must not notify them.
  if (response.status === 401 && !path.startsWith("access/")) {
    for (const listener of unauthenticatedListeners) listener()
  }
  const problem = parseJson<{ readonly detail?: string; readonly title?: string }>(text)
  throw new HttpError(response.status, problem?.detail ?? problem?.title ?? `HTTP ${response.status}`)
}

export const get = <A>(path: string): Query<A> => ({ key: path, load: () => send(path, readTimeoutMs) })

const post = async <A>(path: string, body: object, headers: Readonly<Record<string, string>> = {}): Promise<A> => {
  const init = {
    method: "POST",
    // This identity keeps the page out of the list of clients.
    headers: { "content-type": "application/json", "holdfast-client": "library=dashboard", ...headers },
    body: JSON.stringify(body)
  }
  return (await send<A>(path, writeTimeoutMs, init)).data
}

/** Lock names stay out of the path, where a browser would resolve the names `.` and `..`. */
const aboutLock = (name: string) => new URLSearchParams({ name, consistency: "stale" })

export type LockSearch = Partial<Omit<SearchOptions, "consistency">>

const searchParams = (search: LockSearch) =>
  new URLSearchParams(Object.entries(search).map(([name, value]): [string, string] => [name, String(value)]))

export type ProcessAction = "start" | "stop" | "kill" | "freeze" | "resume"

/** The response of `dev/state`. The `dev/` routes exist only under `holdfast dev` and are not part of `api/`. */
interface DevState {
  /** The process state of each node. `elsewhere` means that the node is running but was started by another process. */
  readonly nodes: ReadonlyArray<{ nodeId: string; state: "running" | "frozen" | "stopped" | "elsewhere" }>
}

/** The dashboard's read requests. They use stale consistency, so that any node can serve them without a leader. */
export const queries = {
  whoAmI: get<WhoAmI>("access/whoami"),
  readiness: get<object>("readyz"),
  overview: get<Overview>("cluster/overview"),
  clusterHistory: get<Past>("cluster/overview/past"),
  devState: get<DevState>("dev/state"),
  locks: (search: LockSearch) => get<LockPage>(`v1/locks?consistency=stale&${searchParams(search)}`),
  lock: (name: string) => get<LockView>(`v1/lock?${aboutLock(name)}`),
  explanation: (name: string) => get<Explanation>(`v1/lock/explain?${aboutLock(name)}`),
  lockHistory: (name: string) => get<History>(`v1/lock/history?${aboutLock(name)}`),
  losses: (query: Readonly<Record<string, string>>) => get<Losses>(`v1/losses?${new URLSearchParams(query)}`),
  clients: (query: Readonly<Record<string, string>>) =>
    get<ClientPage>(`cluster/clients?${new URLSearchParams(Object.entries(query).filter(([, value]) => value))}`),
  sessions: (limit: number) => get<SessionPage>(`v1/sessions?consistency=stale&limit=${limit}`)
}

export const commands = {
  logIn: (key: string) => post<WhoAmI>("access/login", {}, { authorization: `Bearer ${key}` }),
  logOut: () => post<object>("access/logout", {}),
  acquire: (name: string, body: Partial<AcquireAlone>) => post<Grant>("v1/locks/acquire", { ...body, name }),
  release: ({ name, session, token }: Grant) =>
    post<object>(
      "v1/locks/release",
      { name, session, token } satisfies Partial<Record<keyof Release | "name", unknown>>
    ),
  forceRelease: (name: string, body: Partial<Omit<Free, "token">> & { readonly token: number }) =>
    post<Freed>("v1/locks/free", { ...body, name }),
  transferLeadership: (to: string) =>
    post<object>("cluster/leader/transfer", { to } satisfies Record<keyof Transfer, string>),
  removeMember: (nodeId: string) =>
    send<object>(`cluster/members/${encodeURIComponent(nodeId)}`, writeTimeoutMs, { method: "DELETE" }),
  controlProcess: (nodeId: string, action: ProcessAction) => post<object>("dev/nodes", { nodeId, action }),
  setLink: (a: string, b: string, cut: boolean) => post<object>("dev/links", { a, b, cut })
}
