/**
 * The response header that reports the API version. Nodes of the first release omit the header, reject `pollMs`, and
 * accept lock names only in the path. Nodes with API version 2 reject a renewal that has `ttlMs`. Version 4 adds
 * `POST /v1/sessions/renew-many`, and version 5 the streaming API.
 */
export const apiVersion = { "holdfast-api": "5" } as const
