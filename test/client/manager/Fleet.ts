/**
 * A model of thousands of clients whose nodes share one core. Handshakes, pings and requests cost CPU time, so the
 * clients' reactions to slowness feed back into the slowness. The costs are rough: the model shows whether a rule
 * makes a fleet collapse, and only `npm run bench -- standing` shows how many clients real nodes carry.
 */
import { Timeline } from "./Timeline.ts"
import { createNodes, type healthy, type Setup, type Shared, type Work, World } from "./World.ts"

const costMillis = { handshake: 3, ping: 0.17, request: 0.25 } satisfies Record<Work, number>

/** A request waits for the CPU at its node, at the leader, for the quorum, and again at its node. */
const requestHops = 4

const ttlMillis = 15_000

interface Job {
  millis: number
  readonly done: () => void
}

/** Serves two queues in order. Like a node, it gives handshakes at most half of its time while messages wait. */
class Core {
  /** The share of the core that the nodes get. */
  speed = 1
  readonly #handshakes: Array<Job> = []
  readonly #messages: Array<Job> = []

  constructor(timeline: Timeline) {
    const sliceMillis = 10
    const slice = () => {
      const half = this.speed * sliceMillis / 2
      serve(this.#handshakes, serve(this.#messages, half + serve(this.#handshakes, half)))
      timeline.after(sliceMillis, slice)
    }
    slice()
  }

  readonly process = (work: Work, done: () => void): void => {
    const queue = work === "handshake" ? this.#handshakes : this.#messages
    const hops = work === "request" ? requestHops : 1
    const hop = (left: number): void =>
      void queue.push({ millis: costMillis[work] / hops, done: left === 1 ? done : () => hop(left - 1) })
    hop(hops)
  }
}

/** Returns the time that remains. */
const serve = (queue: Array<Job>, millis: number): number => {
  let [left, served] = [millis, 0]
  for (const job of queue) {
    const spent = Math.min(left, job.millis)
    left -= spent
    job.millis -= spent
    if (job.millis > 0) break
    served += 1
    job.done()
  }
  queue.splice(0, served)
  return left
}

export interface Arrival extends Setup {
  readonly count: number
  /** The time over which the clients start. */
  readonly millis: number
  /** The deadline of each client's first call. */
  readonly deadlineMillis?: number
  readonly areWaiters?: boolean
  /** The interval at which each client takes a second lock, and releases it at once. */
  readonly cycleMillis?: number
}

export class Fleet {
  readonly clients: Array<World> = []
  readonly core: Core
  /** The clients that have a session. */
  served = 0
  /** When the last client got its session. */
  servedAt = 0
  readonly #shared: Shared

  constructor(nodes: number, Manager: Shared["Manager"]) {
    const timeline = new Timeline()
    this.core = new Core(timeline)
    this.#shared = { timeline, nodes: createNodes(nodes), process: this.core.process, Manager }
  }

  get lost(): number {
    return this.clients.filter(({ isLost }) => isLost).length
  }

  get hasCollapsed(): boolean {
    return this.lost > this.clients.length / 10
  }

  get delayMillis(): number {
    return Math.max(...this.clients.map(({ delayMillis }) => delayMillis))
  }

  get dialsPerClient(): number {
    return this.clients.reduce((sum, { dials }) => sum + dials, 0) / this.clients.length
  }

  /** Starts clients that each open a session, and then hold or await a lock. */
  arrive({ areWaiters = false, count, cycleMillis, deadlineMillis = 10_000, millis, ...setup }: Arrival): void {
    const shared = this.#shared
    for (let at = 0; at < count; at += 1) {
      const world = new World({ ...setup, shared, seed: 1 + 104_729 * this.clients.length })
      const cycle = () => {
        world.request({ isAcquire: true, onDone: () => world.request() })
        shared.timeline.after(cycleMillis!, cycle)
      }
      const onDone = () => {
        this.served += 1
        this.servedAt = world.now
        world.hold(ttlMillis)
        if (areWaiters) world.wait()
        if (cycleMillis !== undefined) cycle()
      }
      this.clients.push(world)
      shared.timeline.after(Math.floor(millis * at / count), () => world.request({ deadlineMillis, onDone }))
    }
  }

  /** Closes all connections. The clients notice that one after another, within this time. */
  disconnect(millis: number): void {
    const { clients } = this
    clients.forEach((world, at) =>
      this.#shared.timeline.after(Math.floor(millis * at / clients.length), () => world.cut())
    )
  }

  /** Makes the leader faulty. The other nodes fail all requests until they have elected another. */
  failLeader(fault: Partial<typeof healthy>, electionMillis: number): void {
    const [leader, ...others] = this.#shared.nodes
    const announce = (id: string, isFailing: boolean) => {
      for (const node of others) node.isFailing = isFailing
      for (const world of this.clients) {
        world.leader = id
        world.change([], {})
      }
    }
    Object.assign(leader!, fault)
    announce("", true)
    this.#shared.timeline.after(electionMillis, () => announce(others[0]!.id, false))
  }

  /** Checks the condition once per second. */
  run(millis: number, isDone: () => boolean = () => false): void {
    for (let left = millis; left > 0 && !isDone(); left -= 1_000) this.#shared.timeline.run(Math.min(left, 1_000))
  }
}
