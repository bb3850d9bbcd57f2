/**
 * The result of `once`, which the Effect and promise clients share.
 */

/**
 * The result of `once`. If `ran` is true, the work has returned `value`, and the cluster has confirmed the completion.
 * Otherwise the key was already complete, and the other fields describe the run that completed it.
 *
 * @example
 * ```ts
 * import { createClient, type OnceResult } from "holdfast/promise"
 *
 * await using client = await createClient({ nodes: ["127.0.0.1:7081"] })
 * const result: OnceResult<number> = await client.once("invoices", "2027-01-08", () => 12)
 * console.log(result.ran ? `sent ${result.value} invoices` : `${result.label} has sent them`)
 * ```
 */
export type OnceResult<A> =
  | { readonly ran: true; readonly value: A }
  | {
    readonly ran: false
    /** The fencing token of the run that completed the key. */
    readonly token: number
    /** The label of that run's client. */
    readonly label: string
    /** The time of the completion on the leader's clock, in Unix milliseconds. */
    readonly completedAtMs: number
  }

type Skipped = Extract<OnceResult<never>, { readonly ran: false }>

export const skipped = ({ completedAtMs, label, token }: Omit<Skipped, "ran">): Skipped => ({
  ran: false,
  token,
  label,
  completedAtMs
})
