/**
 * `holdfast/fencing` lets protected resources reject a client that has lost its lock.
 * [docs/fencing.md](../docs/fencing.md) explains when you need it, with an example of each function.
 */
export { requireLockTokenEffect } from "./fencing/EffectHttp.ts"
export { type Fence, type FenceOptions, makeFence, StaleToken } from "./fencing/Fence.ts"
export { lockTokenHeader, parseLockToken } from "./fencing/LockToken.ts"
export { type CheckPromise, type NeedsLockToken, requireLockToken } from "./fencing/NodeHttp.ts"
export { postgresqlFence, postgresqlStaleToken } from "./fencing/PostgreSql.ts"
export { redisFence, redisStaleToken } from "./fencing/Redis.ts"
export type { CheckEffect, LockTokenOptions } from "./fencing/TokenAdmission.ts"
export { withFence } from "./fencing/WithFence.ts"
