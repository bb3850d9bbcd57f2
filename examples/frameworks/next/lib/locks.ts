/** The client of a Next.js server. */
import { type Client, createClient } from "holdfast/promise"

const shared = globalThis as { holdfast?: Promise<Client> }

export const getLocks = (): Promise<Client> =>
  shared.holdfast ??= createClient({ nodes: process.env["HOLDFAST_NODES"]!.split(",") })
