/**
 * Adds getters to a public lock handle that forward to its `HeldLock`.
 *
 * All handles share the same getter functions. With getters in an object literal, V8 would allocate each handle's
 * accessors in the old generation, where they keep the lock and its requests alive until the next full collection.
 * The getters are own properties, so that a handle can be spread, logged and serialized like a plain object.
 */
import type { HeldLock } from "./engine/HeldLock.ts"

const getHeldLock = Symbol("getHeldLock")

/** The lock is behind a function, because a deep proxy around the handle would break its private fields. */
interface Handle {
  [getHeldLock]: () => HeldLock
}

/** Returns a function that adds getters for these properties of a `HeldLock` to a handle. */
export const gettersFor = <Key extends keyof HeldLock>(...keys: ReadonlyArray<Key>) => {
  const getters = keys.map((key) => ({
    key,
    descriptor: {
      configurable: true,
      enumerable: true,
      get(this: Handle) {
        return this[getHeldLock]()[key]
      }
    }
  }))
  return <Fields extends object>(held: HeldLock, fields: Fields): NoInfer<Fields> & Pick<HeldLock, Key> => {
    const handle = fields as Fields & Pick<HeldLock, Key> & Handle
    handle[getHeldLock] = () => held
    for (const { descriptor, key } of getters) Object.defineProperty(handle, key, descriptor)
    return handle
  }
}
