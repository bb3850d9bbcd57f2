/**
 * The HTTP server through which dashboards control `holdfast dev`: list the nodes, and stop, freeze or start one. It
 * listens on loopback only, and requires the bearer token that `dev` passes to its nodes.
 */
import { Context, Effect, Exit, Scope } from "effect"
import { randomBytes, timingSafeEqual } from "node:crypto"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { DevControl } from "../../assembly/DevNode.ts"

export type Action = "stop" | "kill" | "freeze" | "resume" | "start"

/** The state of a node's process. `elsewhere` means that the node is running but was not started by `holdfast dev`. */
export type State = "running" | "frozen" | "stopped" | "elsewhere"

export interface ClusterControl {
  readonly state: () => ReadonlyArray<{ readonly nodeId: string; readonly state: State }>
  /** Performs an action on a node. If the action is not possible, it fails with a message that explains why. */
  readonly act: (nodeId: string, action: Action) => Effect.Effect<void, string>
}

const actions: ReadonlyArray<string> = ["stop", "kill", "freeze", "resume", "start"] satisfies ReadonlyArray<Action>

/** Starts the control server, which listens until the scope closes. Call `begin` once the nodes have started. */
export const open = Effect.fnUntraced(function*() {
  const token = randomBytes(24).toString("base64url")
  const context = yield* Effect.context<never>()
  const scope = yield* Effect.scope
  let controlled: ClusterControl | null = null
  const server = createServer((request, response) => {
    if (!isAuthorized(request, token)) {
      return sendJson(response, 403, { detail: "Only the nodes of this cluster are authorized." })
    }
    if (controlled === null) return sendJson(response, 503, { detail: "The nodes have not started yet." })
    const work = respond(controlled, request, response)
    Effect.runForkWith(context as Context.Context<never>)(Scope.provide(work, scope))
  })
  const port = yield* Effect.callback<number>((resume) => {
    server.listen(0, "127.0.0.1", () => {
      const address = server.address()
      resume(Effect.succeed(typeof address === "object" && address !== null ? address.port : 0))
    })
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      server.closeAllConnections()
      server.close()
    })
  )
  const control: DevControl = { address: `127.0.0.1:${port}`, token }
  const begin = (what: ClusterControl): void => {
    controlled = what
  }
  return { control, begin }
})

const isAuthorized = ({ headers: { authorization = "" } }: IncomingMessage, token: string): boolean => {
  const [given, expected] = [Buffer.from(authorization), Buffer.from(`Bearer ${token}`)]
  return given.length === expected.length && timingSafeEqual(given, expected)
}

const respond = Effect.fnUntraced(function*(
  { act, state }: ClusterControl,
  request: IncomingMessage,
  response: ServerResponse
) {
  if (request.url === "/state") return sendJson(response, 200, { nodes: state() })
  const { action, nodeId } = yield* Effect.promise(() => bodyOf(request))
  if (request.url !== "/nodes" || typeof nodeId !== "string" || !isAction(action)) {
    return sendJson(response, 400, {
      detail: `nodeId must name a node, and action must be one of ${actions.join(", ")}.`
    })
  }
  const exit = yield* Effect.exit(act(nodeId, action))
  if (Exit.isSuccess(exit)) return sendJson(response, 200, { done: true })
  return sendJson(response, 409, {
    detail: exit.cause.reasons.map((reason) => "error" in reason ? reason.error : reason._tag).join()
  })
})

const isAction = (action: unknown): action is Action => typeof action === "string" && actions.includes(action)

const bodyBytesMax = 4096

const bodyOf = async (request: IncomingMessage): Promise<Record<string, unknown>> => {
  let text = ""
  for await (const chunk of request.setEncoding("utf8")) {
    text += chunk
    if (text.length > bodyBytesMax) return {}
  }
  try {
    const body: unknown = JSON.parse(text)
    return typeof body === "object" && body !== null ? { ...body } : {}
  } catch {
    return {}
  }
}

const sendJson = (response: ServerResponse, status: number, body: object): void => {
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body))
}
