/** What `WATCH` remembers for the next transaction of a connection. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Reply } from "../../../src/server/redis/Reply.ts"
import { Scripts } from "../../../src/server/redis/Scripts.ts"
import { Talk } from "../../../src/server/redis/CommandDispatcher.ts"
import { anyClient } from "./support/AnyClient.ts"
import { MemoryGround } from "./support/MemoryGround.ts"

const makeAsk = () => {
  const ground = new MemoryGround()
  const talk = new Talk({
    client: anyClient({ underWay: 0 }),
    ground,
    scripts: new Scripts(),
    nowMillis: () => 0,
    authenticate: () => Effect.void,
    isStranger: () => false
  })
  const ask = (...command: ReadonlyArray<string>) =>
    Effect.suspend(() => talk.take(command)!.reply).pipe(Effect.catch((error) => Effect.succeed<Reply>(error.message)))
  return { ask, ground }
}

it.effect("Watches no more locks than a command may use, however long the connection lasts", () =>
  Effect.gen(function*() {
    const { ask } = makeAsk()
    for (let at = 0; at < 300; at++) assert.deepInclude(yield* ask("WATCH", `lock ${at % 100}`), { text: "OK" })
    assert.match(String(yield* ask("WATCH", "one more")), /^ERR A command may use 100 locks at most/)
    yield* ask("UNWATCH")
    assert.deepInclude(yield* ask("WATCH", "one more"), { text: "OK" })
  }))

it.effect("Goes by what a lock was when it was first watched", () =>
  Effect.gen(function*() {
    const { ask, ground } = makeAsk()
    yield* ask("WATCH", "a")
    ground.hold("a", "v")
    yield* ask("WATCH", "a")
    yield* ask("MULTI")
    yield* ask("GET", "a")
    assert.isNull(yield* ask("EXEC"))
  }))
