/** The work of every application: a request to the test, which responds when the work is to end. */
import type { Held } from "holdfast/promise"

type Grant = Pick<Held, "signal" | "token">

export const work = async (name: string, { signal, token }: Partial<Grant> = {}): Promise<string> => {
  const response = await fetch(`${process.env["WORK_URL"]}/${name}/${token}`, { method: "POST", signal })
  if (!response.ok) throw new Error(`${name} has failed`)
  return response.text()
}

let calls = 0

/**
 * With `HAS_DEFECT`, the first call throws synchronously, which is a defect in Effect. An aborted job runs one more
 * step, which cannot be canceled.
 */
export const sendInvoices = (grant: Grant): Promise<string> => {
  if (process.env["HAS_DEFECT"] !== undefined && ++calls === 1) throw new TypeError("invoices has a defect")
  return work("invoices", grant).finally(() => grant.signal.aborted && work("cleanup"))
}

export const syncCustomer = (customer: string, grant: Grant): Promise<string> => work(customer, grant)
