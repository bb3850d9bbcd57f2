/**
 * The `Lock-Token` request header, which carries the sender's fencing token. A missing or invalid token gets an RFC
 * 9457 problem response.
 */
/**
 * The name of the header that carries the fencing token. Header names are case-insensitive.
 *
 * @example
 * ```ts
 * import { lockTokenHeader } from "holdfast/fencing"
 * import { createClient } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * await client.withLock("report", async ({ signal, token }) => {
 *   const request = new Request("http://127.0.0.1:3000/report", {
 *     method: "PUT",
 *     headers: { [lockTokenHeader]: `${token}` },
 *     signal
 *   })
 *   console.log(request.headers.get(lockTokenHeader))
 * })
 * ```
 */
export const lockTokenHeader = "Lock-Token"

/** The response to a rejected request. */
export interface Rejection {
  readonly status: 400 | 412 | 428 | 500 | 503
  readonly title: string
  readonly detail: string
  /** The highest token seen so far, if it exceeds the request's token. */
  readonly highest?: number
}

export const missing: Rejection = {
  status: 428,
  title: "A lock token is required",
  detail: `Acquire the lock, and send its token in the ${lockTokenHeader} header.`
}

export const malformed: Rejection = {
  status: 400,
  title: "The lock token is malformed",
  detail: `${lockTokenHeader} must be a whole number from 1 to ${Number.MAX_SAFE_INTEGER}.`
}

export const stale = (highest: number): Rejection => ({
  status: 412,
  title: "The lock token is out of date",
  detail: "A newer token has already been used, so the lock was lost. Nothing was changed.",
  highest
})

export const belowEvicted = (highest: number): Rejection => ({
  ...stale(highest),
  detail: "The fence has evicted newer tokens, so it cannot verify this one. Nothing was changed. Release the lock " +
    "and acquire it again, or raise the fence's resourcesMax."
})

export const invalid: Rejection = {
  status: 412,
  title: "The lock token does not belong to a current holder",
  detail: "The lock was lost or released. Nothing was changed."
}

export const unchecked: Rejection = {
  status: 503,
  title: "The lock token could not be checked",
  detail: "The lock service did not respond. Nothing was changed."
}

/** The response when the `lock` option returns no name, as when untyped code reads a missing route parameter. */
export const unnamed: Rejection = {
  status: 500,
  title: "The lock has no name",
  detail: "The `lock` option returned no name for this request. This is a server bug. Nothing was changed."
}

/** The response when the middleware or its `lock` option throws an exception. */
export const defect: Rejection = {
  status: 500,
  title: "The lock token could not be processed",
  detail: "This is a server bug. Nothing was changed."
}

/**
 * Parses the value of the header. Returns null unless it is a valid token in plain digits, with no sign, fraction or
 * exponent.
 *
 * @example
 * ```ts
 * import { parseLockToken } from "holdfast/fencing"
 *
 * console.log(parseLockToken("33"), parseLockToken("+33"))
 * ```
 */
export const parseLockToken = (header: string): number | null => {
  const token = /^\d{1,16}$/.test(header) ? Number(header) : 0
  return token >= 1 && token <= Number.MAX_SAFE_INTEGER ? token : null
}
