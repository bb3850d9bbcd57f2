/**
 * An installation in memory, in which any operation can fail before or after it takes effect. It asserts that data is
 * exported before it is deleted, and that each activated cluster has higher tokens.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import type { Backup } from "../../../src/cli/kubernetes/Backup.ts"
import {
  type Contents,
  type Installation,
  type Journal,
  RestoreStopped,
  type Step,
  type Volume
} from "../../../src/cli/kubernetes/Installation.ts"

/** The pod's clock advances by this many microseconds before each restore that it stages. */
export const tick = 1_000_000

export type Data = Backup | "empty" | "corrupt"

export class FakeInstallation implements Installation {
  disks: Array<Data>
  replicas: number
  stops = 0
  clockMicros = 0
  /** Whether running nodes are ready, and provide snapshots. */
  isResponsive = true
  terminating: ReadonlyArray<number> = []
  awaitStopped: Step = this.#step(() => {})
  readonly target = { context: "staging", namespace: "locks", name: "holdfast" }
  /** Each operation has two points at which it can fail. */
  pointsUntilFailure = Infinity
  /** The exports whose minimum holds the latest staged cluster has. */
  holdSources: ReadonlyArray<Backup> = []
  readonly activated: Array<Backup> = []
  readonly #exported = new Set<Data>(["empty", "corrupt"])
  #journal: Journal | null = null

  constructor(...disks: Array<Data>) {
    this.disks = disks
    this.replicas = disks.length
  }

  readonly readJournal = this.#step(() => this.#journal)
  readonly writeJournal = (journal: Journal) => this.#step(() => void (this.#journal = journal))
  readonly size = this.#step(() => ({ replicas: this.replicas, ready: this.isResponsive ? this.replicas : 0 }))
  readonly mount = ({ attempt }: Journal) => this.#step(() => this.disks.map((_, at) => this.#volume(at, attempt)))
  readonly claims = this.#step(() =>
    this.disks.map((_, ordinal) => ({
      name: `data-${ordinal}`,
      uid: `uid-${ordinal}`,
      ordinal,
      isTerminating: this.terminating.includes(ordinal)
    }))
  )
  readonly snapshots = (replicas: number) =>
    this.#step(() =>
      this.disks.slice(0, this.isResponsive ? replicas : 0).flatMap((data, ordinal) =>
        typeof data === "object" ? [{ ...data, ordinal }] : []
      )
    )
  readonly requireRetention = this.#step(() => {})
  readonly awaitReady = () => this.#step(() => {})
  readonly scaleCommand = (replicas: number) => `scale to ${replicas}`
  readonly scale = (replicas: number) =>
    this.#step(() => {
      this.replicas = replicas
      if (replicas === 0) this.stops += 1
    })
  readonly tokenCounter = this.#step(() =>
    typeof this.disks[0] === "object" ? this.disks[0] : { clusterId: "bootstrapped", lastToken: 0 }
  )

  #volume(at: number, attempt: number): Volume {
    let staged: Backup
    const replace = (data: Data) => {
      assert.isTrue(this.#exported.has(this.disks[at]!), "data was deleted without an export")
      this.disks[at] = data
    }
    return {
      ordinal: at,
      claim: `data-${at}`,
      export: this.#step((): Contents => {
        const data = this.disks[at]!
        this.#exported.add(data)
        if (data === "corrupt") return { _tag: "Unreadable", reason: data }
        return data === "empty" ? { _tag: "Empty" } : { _tag: "Exported", data: { ...data, ordinal: at } }
      }),
      stage: (backup, { longestTtl, tokensAbove }, later) =>
        this.#step(() => {
          this.holdSources = later
          const lastToken = Math.max(this.clockMicros += tick, tokensAbove)
          return staged = { ...backup, clusterId: `new-${attempt}`, lastToken, longestTtlMs: longestTtl }
        }),
      activate: this.#step(() => {
        assert.isAbove(staged.lastToken, this.activated.at(-1)?.lastToken ?? 0, "tokens were reused")
        replace(staged)
        this.activated.push(staged)
      }),
      clear: this.#step(() => replace("empty"))
    }
  }

  #step<A>(run: () => A): Step<A> {
    const point = Effect.suspend(() =>
      this.pointsUntilFailure-- === 0 ? Effect.fail(new RestoreStopped({ message: "injected failure" })) : Effect.void
    )
    return point.pipe(Effect.map(run), Effect.tap(point))
  }
}
