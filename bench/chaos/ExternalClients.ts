/**
 * The client libraries in other languages that take part in `npm run chaos`.
 */
import type { ExternalClient } from "./ExternalWorkers.ts"

export const externalClients: ReadonlyArray<ExternalClient> = []
