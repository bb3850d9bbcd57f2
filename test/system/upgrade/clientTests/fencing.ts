/** `holdfast/fencing` with the changelog's upgrade step applied: the released tests protect data in memory. */
import * as Fencing from "../../../../src/fencing.ts"

export * from "../../../../src/fencing.ts"

export const requireLockToken: typeof Fencing.requireLockToken = (options) =>
  Fencing.requireLockToken(Object.assign({ inMemory: true }, options))

export const requireLockTokenEffect: typeof Fencing.requireLockTokenEffect = (options) =>
  Fencing.requireLockTokenEffect(Object.assign({ inMemory: true }, options))
