/**
 * Makes a slow node slow for its clients too. Like TCP, a link keeps its messages in order. A message arrives after the
 * node's current delay, and a paused node neither accepts connections nor reads requests.
 */
import { type Clock, Duration, Effect, Queue } from "effect"
import type { ClientTransport } from "../../../src/client/transport/ClientTransport.ts"
import type { NodeHost } from "../nodes/NodeHost.ts"

export class SlowClientLinks {
  readonly #hosts: ReadonlyArray<NodeHost>
  readonly #clock: Clock.Clock
  readonly #delays = new Map<NodeHost, () => number>()

  constructor(hosts: ReadonlyArray<NodeHost>, clock: Clock.Clock) {
    this.#hosts = hosts
    this.#clock = clock
  }

  delay(host: NodeHost, oneWayMillis: () => number): void {
    this.#delays.set(host, oneWayMillis)
  }

  /** The transport must list the nodes in the order of the hosts. */
  wrap(transport: ClientTransport["Service"]): ClientTransport["Service"] {
    const connect: typeof transport.connect = (address, onOutcomes) =>
      Effect.gen({ self: this }, function*() {
        const host = this.#hosts[transport.nodes.indexOf(address)]!
        const [toNode, toClient] = [yield* this.#direction(host), yield* this.#direction(host)]
        // TCP's handshake, and the first request with its response.
        for (let leg = 0; leg < 4; leg++) yield* this.#sleep(this.#drawDelay(host))
        yield* host.clock.awake
        const link = yield* transport.connect(address, (outcomes) => toClient(Effect.sync(() => onOutcomes(outcomes))))
        const send: typeof link.send = (groups) =>
          Effect.sync(() => toNode(Effect.andThen(host.clock.awake, Effect.ignore(link.send(groups)))))
        return { ...link, send }
      })
    return { ...transport, connect }
  }

  /** Returns a function that runs each delivery after its delay, and after all earlier deliveries. */
  #direction(host: NodeHost) {
    return Effect.gen({ self: this }, function*() {
      const deliveries = yield* Queue.unbounded<Effect.Effect<void>>()
      yield* Effect.forkScoped(Effect.forever(Effect.flatten(Queue.take(deliveries))))
      return (deliver: Effect.Effect<void>): void => {
        const dueAt = this.#clock.currentTimeMillisUnsafe() + this.#drawDelay(host)
        const due = Effect.suspend(() => this.#sleep(dueAt - this.#clock.currentTimeMillisUnsafe()))
        Queue.offerUnsafe(deliveries, Effect.andThen(due, deliver))
      }
    })
  }

  #drawDelay(host: NodeHost): number {
    return this.#delays.get(host)?.() ?? 0
  }

  #sleep(millis: number): Effect.Effect<void> {
    return millis > 0 ? this.#clock.sleep(Duration.millis(millis)) : Effect.void
  }
}
