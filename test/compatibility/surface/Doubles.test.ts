/**
 * One test double of each public interface, as written against 0.7.0. `npm run check -- types` compiles them, and so
 * detects what the snapshot accepts: a new required member, or a signature that is harder to implement.
 *
 * Never adapt a double to a change. Add one for each new interface.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import type { Fence } from "../../../src/fencing.ts"
import {
  type ClientTransport,
  CurrentLock,
  CurrentLocks,
  type ElectionOf,
  type LeaseClock,
  type Lock,
  type LockClient
} from "../../../src/index.ts"
import type * as Promises from "../../../src/promise.ts"
import type * as PromiseTesting from "../../../src/promise/testing.ts"
import type { TestClient, TestCluster } from "../../../src/testing.ts"

const { signal } = new AbortController()
const unused = (): never => assert.fail("the double does not support this call")

const lock: Lock = {
  name: "a",
  token: Effect.succeed(1),
  state: Effect.succeed("held"),
  leftMillis: Effect.succeed(1_000),
  signal,
  beat: Effect.void,
  notice: signal,
  assertHeld: Effect.void,
  lost: Effect.never,
  release: Effect.void
}

const election: ElectionOf = {
  campaign: Effect.succeed(lock),
  lead: (work) => Effect.scoped(Effect.provideService(work, CurrentLock, lock)),
  observe: Stream.empty
}

const locks: LockClient["Service"] = {
  acquire: () => Effect.succeed(lock),
  tryAcquire: () => Effect.succeed(lock),
  withLock: () => (work) => Effect.scoped(Effect.provideService(work, CurrentLock, lock)),
  withLocks: () => (work) => Effect.scoped(Effect.provideService(work, CurrentLocks, [lock])),
  semaphore: () => Effect.succeed(lock),
  readLock: () => Effect.succeed(lock),
  writeLock: () => Effect.succeed(lock),
  elect: () => election,
  watch: () => Stream.empty,
  get: unused,
  free: () => Effect.succeed({ endsInMs: 0, alsoEnds: [] }),
  check: () => Effect.succeed(true)
}

const testClient: TestClient["Service"] = {
  locks,
  lose: () => Effect.void,
  loseAtAwait: () => (effect) => Effect.map(Effect.exit(effect), (exit) => ({ exit, isLost: false })),
  pause: () => Effect.void,
  allow: () => Effect.void,
  disconnect: Effect.void,
  reconnect: Effect.void,
  loseAnswers: () => Effect.void,
  raceGrantWithCancel: (acquire) => Effect.exit(acquire)
}

const testCluster: TestCluster["Service"] = { client: () => Effect.succeed(testClient), look: unused }

void ({
  nodes: ["node"],
  followsLeader: false,
  connect: (address) => Effect.succeed({ address, send: () => Effect.void, ended: Effect.never }),
  watch: () => Stream.empty
} satisfies ClientTransport["Service"])

void ({ now: () => 0, atLeast: () => 0 } satisfies LeaseClock["Service"])

void ({ enter: () => Effect.void } satisfies Fence)

const promiseLock: Promises.Lock = {
  name: "a",
  token: 1,
  state: "held",
  signal,
  notice: signal,
  beat: () => {},
  assertHeld: () => {},
  release: async () => {},
  [Symbol.asyncDispose]: async () => {}
}

const held: Promises.Held = { token: 1, signal, lock: promiseLock, beat: () => {} }

const promiseElection: Promises.Election = {
  campaign: async () => promiseLock,
  lead: async (work) => work(held),
  observe: unused
}

const client: Promises.Client = {
  acquire: async () => promiseLock,
  tryAcquire: async () => promiseLock,
  withLock: async <A>(_name: string, first: Promises.WorkOptions | Promises.Work<A>, last?: Promises.Work<A>) =>
    (typeof first === "function" ? first : last!)(held),
  withLocks: async (_names, _options, work) => work({ locks: [promiseLock], signal }),
  semaphore: async () => promiseLock,
  readLock: async () => promiseLock,
  writeLock: async () => promiseLock,
  elect: () => promiseElection,
  watch: unused,
  get: unused,
  free: async () => ({ endsInMs: 0, alsoEnds: [] }),
  check: async () => true,
  close: async () => {},
  [Symbol.asyncDispose]: async () => {}
}

const promiseCluster: PromiseTesting.TestCluster = {
  createClient: async () => ({ ...client, lose: () => {}, disconnect: () => {}, reconnect: () => {}, allow: () => {} }),
  look: unused,
  until: unused,
  close: async () => {},
  [Symbol.asyncDispose]: async () => {}
}

it.effect("a double of the Effect client provides the lock and a scope to the work", () =>
  Effect.gen(function*() {
    const work = Effect.andThen(Effect.scope, Effect.flatMap(CurrentLock, ({ token }) => token))
    assert.strictEqual(yield* (yield* testCluster.client()).locks.withLock("a")(work), 1)
  }))

it("a double of the promise client passes the lock to the work", async () => {
  assert.strictEqual(await (await promiseCluster.createClient()).withLock("a", ({ token }) => token), 1)
})
