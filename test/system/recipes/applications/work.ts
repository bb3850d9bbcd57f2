/** The work of every application: a request to the test, which responds when the work is to end. */
import type { Held } from "holdfast/promise"

export const work = async (name: string, signal?: AbortSignal): Promise<string> => {
  const response = await fetch(`${process.env["WORK_URL"]}/${name}`, { method: "POST", signal })
  if (!response.ok) throw new Error(`${name} has failed`)
  return response.text()
}

export const sendInvoices = (signal: AbortSignal): Promise<string> => work("invoices", signal)

export const syncCustomer = (customer: string, { signal }: Held): Promise<string> => work(customer, signal)
