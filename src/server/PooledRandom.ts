/**
 * Secure random bytes that are drawn in bulk. Each new session needs a few, and a call of the system's generator would
 * take a third of the time for starting its request.
 */
import { Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { randomFillSync } from "node:crypto"

export const poolBytes = 4_096

export const layer = Layer.sync(SecureRandom.SecureRandom, () => {
  const pool = new Uint8Array(poolBytes)
  let used = poolBytes
  return SecureRandom.make((size) => {
    if (size > poolBytes) return randomFillSync(new Uint8Array(size))
    if (used + size > poolBytes) {
      randomFillSync(pool)
      used = 0
    }
    const bytes = pool.slice(used, used + size)
    // The bytes may become a secret, of which the node must keep no copy.
    pool.fill(0, used, used + size)
    used += size
    return bytes
  })
})
