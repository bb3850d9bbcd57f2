/** The dashboard's event subscription, with a fake `document` and `EventSource`. */
import { assert, beforeEach, describe, it, vi } from "@effect/vitest"

// Imported by URL, which TypeScript does not follow: the module needs DOM types, and tests are compiled without them.
const { subscribe } = await import(new URL("../../src/dashboard/EventStream.ts", import.meta.url).href)

let isHidden = false

const page = Object.defineProperty(new EventTarget(), "hidden", { get: () => isHidden })

const setHidden = (hidden: boolean) => {
  isHidden = hidden
  page.dispatchEvent(new Event("visibilitychange"))
}

class FakeEventSource extends EventTarget {
  static readonly all: Array<FakeEventSource> = []
  readonly url: string
  readyState = 1
  constructor(url: string) {
    super()
    this.url = url
    FakeEventSource.all.push(this)
  }
  close() {
    this.readyState = 2
  }
  emit(kind: string, lastEventId: string) {
    this.dispatchEvent(new MessageEvent(kind, { lastEventId }))
  }
}

const open = () => FakeEventSource.all.filter(({ readyState }) => readyState !== 2)

describe("The event subscription", () => {
  beforeEach(() => {
    isHidden = false
    FakeEventSource.all.length = 0
    vi.stubGlobal("document", page)
    vi.stubGlobal("EventSource", FakeEventSource)
    return () => vi.unstubAllGlobals()
  })

  it("the event subscription closes its connection while the page is hidden, and resumes after the last event", () => {
    const received: Array<string> = []
    const unsubscribe = subscribe("jobs/", { onEvent: ({ id }: { readonly id: string }) => received.push(id) })
    open()[0]?.emit("granted", "5")
    setHidden(true)
    assert.deepStrictEqual(open(), [])
    setHidden(false)
    assert.deepStrictEqual(open().map(({ url }) => url), ["v1/events?prefix=jobs%2F&lastEventId=5"])
    open()[0]?.emit("granted", "6")
    assert.deepStrictEqual(received, ["5", "6"])
    unsubscribe()
    setHidden(true)
    setHidden(false)
    assert.deepStrictEqual(open(), [])
  })

  it("a page opened in the background subscribes to events only once it becomes visible", () => {
    isHidden = true
    const unsubscribe = subscribe("", { onEvent: () => {} })
    assert.deepStrictEqual(open(), [])
    setHidden(false)
    assert.lengthOf(open(), 1)
    unsubscribe()
  })
})
