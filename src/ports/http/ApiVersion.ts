/** The response header that reports the API version. `docs/internals/protocol.md` lists what each version adds. */
import { currentRelease } from "../../data/Releases.ts"

export const apiVersion = { "holdfast-api": String(currentRelease.httpApi) } as const
