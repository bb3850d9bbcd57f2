/**
 * `holdfast/fencing` lets protected resources reject a client that has lost its lock.
 * [docs/develop/fencing.md](../docs/develop/fencing.md) explains when you need it, with an example of each function.
 */
export { requireLockTokenEffect } from "./fencing/EffectHttpMiddleware.ts"
export type { CheckEffect, LockTokenOptions } from "./fencing/HttpRequestAdmission.ts"
export { type Fence, type FenceOptions, makeFence, StaleToken } from "./fencing/InProcessFence.ts"
export { lockTokenHeader, parseLockToken } from "./fencing/LockTokenHeader.ts"
export { type CheckPromise, type NeedsLockToken, requireLockToken } from "./fencing/NodeHttpMiddleware.ts"
export { postgresqlFence, postgresqlStaleToken } from "./fencing/PostgreSql.ts"
export { withFence } from "./fencing/PromiseFence.ts"
export { redisFence, redisStaleToken } from "./fencing/Redis.ts"
