/** Tests that a map loses no entry when it is split into shards. */
import { assert, it } from "@effect/vitest"
import { Array } from "effect"
import { ShardedMap } from "../../src/data/ShardedMap.ts"

it("ShardedMap finds and deletes every key that was added before or after its split at 4,096 keys", () => {
  const map = new ShardedMap<string, string>()
  const keys = Array.makeBy(4_200, (at) => `lock${at}`)
  for (const key of keys) map.add(key, key)
  assert.strictEqual(map.size, keys.length)
  assert.isEmpty(keys.filter((key) => map.get(key) !== key))
  assert.isEmpty(keys.filter((key) => !map.delete(key)))
  assert.strictEqual(map.size, 0)
})
