/** The client of a long-running process. */
import { createClient } from "holdfast/promise"

export const locks = await createClient({ nodes: process.env["HOLDFAST_NODES"]!.split(",") })
