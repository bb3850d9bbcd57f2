/**
 * Rewords the expiries that a node of release 0.6.0 lists. It states that the client reported nothing, even if a
 * restarted node has forgotten the report.
 */
import type { Losses } from "../../api/ClientEndpoints.ts"

const reword = <A extends { readonly detail: string }>(expiry: A): A => ({
  ...expiry,
  detail: expiry.detail.replace("the client reported nothing", "no report is available")
})

export const rewordExpiries = <A extends Partial<Losses>>(list: A): A =>
  list.coverage !== undefined ? list : {
    ...list,
    ...list.expiries && { expiries: list.expiries.map(reword) },
    ...list.causes && { causes: list.causes.map(reword) }
  }
