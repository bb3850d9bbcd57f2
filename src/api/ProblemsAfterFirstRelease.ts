/**
 * The API errors that were added after the first release. Clients of the first release cannot decode these errors (see
 * `src/older/`). A node therefore returns them only for requests that use newer features.
 */
import { Schema } from "effect"
import { HttpApiError } from "effect/http-api"
import { AccessRejectionReason } from "../access/AccessCommand.ts"
import { matchInstanceofByName } from "./ErrorInstanceOf.ts"
import { detail, kind } from "./ProblemKinds.ts"

/** One step of a deadlock cycle: a client that holds or waits for the named lock, and is blocked by the next step. */
export const InCircle = Schema.Struct({
  /** The lock's name. Both `name` and `label` are null if the caller is not permitted to read the lock. */
  name: Schema.NullOr(Schema.String),
  label: Schema.NullOr(Schema.String),
  /** The client's fencing token, or null if the client is only waiting for the lock, ahead of the caller. */
  token: Schema.NullOr(Schema.Natural)
}).annotate({ identifier: "InCircle" })

/**
 * The lock cannot be granted until something times out: its holders are waiting for locks that the caller holds. An
 * acquire with a bounded wait fails with `WaitTimeout` instead.
 * @example
 * ```ts
 * import { createClient, Deadlock } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.withLock("a", () => client.withLock("a", () => {})).catch((error) => error)
 * if (failure instanceof Deadlock) console.log(failure.circle.map(({ label, name }) => `${label} has ${name}`))
 * ```
 */
export class Deadlock extends HttpApiError.Problem<Deadlock>()("Deadlock", kind("deadlock"), {
  detail: detail("The lock's holders are waiting for locks that the caller holds. The request has left the queue."),
  /** The wait-for cycle, ending at the caller. */
  circle: Schema.Array(InCircle)
}) {}

/**
 * A node runs an older release that does not support the request. Upgrade all nodes first. Nothing was done.
 * @example
 * ```ts
 * import { createClient, NodeTooOld } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.acquire("pool", { permits: 8, take: 2 }).catch((error: unknown) => error)
 * if (failure instanceof NodeTooOld) console.log(`upgrade ${failure.node} first`)
 * ```
 */
export class NodeTooOld extends HttpApiError.Problem<NodeTooOld>()("NodeTooOld", kind("node-too-old"), {
  detail: Schema.String,
  /** The first node that does not support the request. */
  node: Schema.String,
  /** True if the cluster does not know that node's release, because the node is down. */
  versionUnknown: Schema.optionalKey(Schema.Boolean)
}) {}

/**
 * The request requires an access key, and the key is missing or invalid. The client does not retry the request.
 * @example
 * ```ts
 * import { createClient, Unauthenticated } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * if (failure instanceof Unauthenticated) console.log(failure.detail)
 * ```
 */
export class Unauthenticated
  extends HttpApiError.Problem<Unauthenticated>()("Unauthenticated", kind("unauthenticated"), { detail: Schema.String })
{}

/**
 * The key's account lacks the permission named in `detail`. The client does not retry the request.
 * @example
 * ```ts
 * import { createClient, Forbidden } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const failure: unknown = await client.tryAcquire("report").catch((error: unknown) => error)
 * if (failure instanceof Forbidden) console.log(failure.detail)
 * ```
 */
export class Forbidden extends HttpApiError.Problem<Forbidden>()("Forbidden", kind("forbidden"), {
  detail: Schema.String
}) {}

/** The authentication and authorization errors, with which any request can fail. */
export type NotAllowed = Unauthenticated | Forbidden

export const isNotAllowed = (value: unknown): value is NotAllowed =>
  value instanceof Unauthenticated || value instanceof Forbidden

export class AccessRefused extends HttpApiError.Problem<AccessRefused>()("AccessRefused", kind("access-refused"), {
  detail: Schema.String,
  /** Why the change was rejected. `not-ready` means that a member is not ready for authentication to be enabled. */
  reason: Schema.Literals([...AccessRejectionReason.literals, "not-ready", "invalid-accounts"])
}) {}

// Lists every error class in this file that the package exports.
matchInstanceofByName({ Deadlock, Forbidden, NodeTooOld, Unauthenticated })
