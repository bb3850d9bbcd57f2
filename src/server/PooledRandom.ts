/**
 * Secure random bytes that are drawn in bulk. Each new session needs a few, and a call of the system's generator would
 * take a third of the time for starting its request.
 */
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"

export const poolBytes = 4_096

const make = Effect.map(SecureRandom.SecureRandom, (system) => {
  let pool: Uint8Array = new Uint8Array()
  let used = 0
  return SecureRandom.make((size) => {
    if (used + size > pool.length) {
      pool = Effect.runSync(system.randomBytes(Math.max(size, poolBytes)))
      used = 0
    }
    const bytes = pool.slice(used, used + size)
    // The bytes may become a secret, of which the node must keep no copy.
    pool.fill(0, used, used + size)
    used += size
    return bytes
  })
})

export const layer = Layer.provide(Layer.effect(SecureRandom.SecureRandom, make), SecureRandom.layerWebCrypto)
