/**
 * Passes events to an acquire window, and records each step as a line of a transcript, which Go and Java replay.
 * `npx vitest run test/client/window --update` rewrites the transcripts.
 */
import { never } from "../../../src/client/manager/Constants.ts"
import { AcquireWindow, type Action, constants } from "../../../src/client/window/AcquireWindow.ts"
import { Ticket } from "../../../src/client/window/Ticket.ts"

export type Event =
  | { readonly type: "enter"; readonly id: number; readonly limitMillis: number; readonly locksHeld: number }
  | { readonly type: "sent"; readonly id: number }
  | { readonly type: "leave"; readonly id: number; readonly isOverloaded: boolean }
  | { readonly type: "pong"; readonly queued: number }
  | { readonly type: "connected"; readonly isStream: boolean }
  | { readonly type: "tick"; readonly isAvailable: boolean }
  | { readonly type: "rejected" | "abort" }

export type Actions = ReadonlyArray<Action<number>>

const toJson = (step: unknown): string =>
  JSON.stringify(step, (_, value: unknown) => value === Infinity ? never : value)

export const transcriptPath = (name: string): string => `../../../clients/window-transcripts/${name}.jsonl`

export class Recorder {
  readonly window: AcquireWindow<number>
  readonly #tickets = new Map<number, Ticket<number>>()
  readonly #lines: Array<string>

  constructor(sizeMax = constants.sizeMax) {
    this.window = new AcquireWindow(sizeMax)
    this.#lines = [toJson({ sizeMax })]
  }

  step(now: number, event: Event): Actions {
    const actions = this.#apply(now, event) ?? []
    const { allowanceMillis, dueAt, size } = this.window
    this.#lines.push(toJson([now, event, actions, dueAt, size, allowanceMillis]))
    return actions
  }

  get transcript(): string {
    return `${this.#lines.join("\n")}\n`
  }

  #apply(now: number, event: Event): Actions | void {
    const { window } = this
    switch (event.type) {
      case "enter":
        this.#tickets.set(event.id, new Ticket(event.id))
        return window.enter(now, this.#tickets.get(event.id)!, event.limitMillis, event.locksHeld)
      case "sent":
        return window.sent(this.#tickets.get(event.id)!)
      case "leave":
        return window.leave(this.#tickets.get(event.id)!, event.isOverloaded)
      case "pong":
        return window.pong(now, event.queued)
      case "rejected":
        return window.rejected(now)
      case "connected":
        return window.connected(event.isStream)
      case "abort":
        return window.abort()
      case "tick":
        return window.tick(now, event.isAvailable)
    }
  }
}
