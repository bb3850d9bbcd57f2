/**
 * The response header with the API version. Nodes of the first release omit it: they reject `pollMs`, and accept lock
 * names only in the path. Version 2 rejects a renewal with `ttlMs`.
 */
export const apiVersion = { "holdfast-api": "3" } as const
