/**
 * The live list of events, newest first.
 */
import { html } from "htm/preact"
import { h } from "preact"
import { useContext, useEffect, useState } from "preact/hooks"
import { MembersContext } from "./ClusterState.ts"
import { subscribe } from "./EventStream.ts"
import {
  emptyWindow,
  type EventKind,
  type EventThrottle,
  type FeedEvent,
  makeEventWindow,
  type RawEvent
} from "./EventThrottle.ts"
import { clientName, count, describeCompletion, duration, endReason, timeOfDay } from "./Format.ts"
import { lockHref } from "./Router.ts"
import { note } from "./SharedComponents.ts"

/** Events are batched because a busy cluster produces thousands per second, and each update renders. */
const batchMs = 250

const rowsMax = 12

type Feed = EventThrottle & { readonly isInterrupted: boolean }

/** `onAny` receives every event, including those from before the page was opened that the node still retains. */
export const useEvents = (prefix: string, capacity: number, onAny?: (event: RawEvent) => void): Feed => {
  const [current, setCurrent] = useState(emptyWindow)
  const [isInterrupted, onInterrupted] = useState(false)
  useEffect(() => {
    setCurrent(emptyWindow)
    const advance = makeEventWindow(capacity)
    let batch: Array<RawEvent> = []
    let timer = 0
    const flush = () => {
      const next = advance(batch, Date.now())
      batch = []
      // The rates must also fall when no more events arrive.
      timer = next.perSecond === null ? 0 : window.setTimeout(flush, 1000)
      setCurrent(next)
    }
    const onEvent = (event: RawEvent) => {
      onAny?.(event)
      batch.push(event)
      timer ||= window.setTimeout(flush, batchMs)
    }
    const unsubscribe = subscribe(prefix, { onEvent, onInterrupted, onPast: onAny })
    return () => {
      unsubscribe()
      clearTimeout(timer)
    }
  }, [prefix, capacity])
  return { ...current, isInterrupted }
}

/** The event feed for all locks. It is a separate component so that new events do not rerender the whole page. */
export const ClusterEventFeed = () => h(EventFeed, useEvents("", 100))

/** The live event list. Updates pause while the list is hovered or has the keyboard focus. */
export const EventFeed = ({ events, isInterrupted, perSecond }: Feed) => {
  const [paused, setPaused] = useState<ReadonlyArray<FeedEvent> | null>(null)
  const pause = () => setPaused((before) => before ?? events)
  const resume = () => setPaused(null)
  return html`<section class="card"><h2>Events</h2>
    ${isInterrupted && h(Interruption, {})}
    ${perSecond && rateList(perSecond)}
    ${
      events.length === 0
        ? perSecond === null && !isInterrupted && note("No events since this page was opened.")
        : html`<ul class="feed" id="feed" onPointerEnter=${pause} onPointerLeave=${resume} onFocusIn=${pause}
          onFocusOut=${resume}>${(paused ?? events).slice(0, rowsMax).map(eventRow)}</ul>`
    }</section>`
}

const Interruption = () => {
  const { isCurrent, nodes } = useContext(MembersContext)
  const self = nodes.find((node) => node.self)?.view
  const cause = isCurrent && self?.leaderId === null ? `${self.nodeId} has no leader` : "The node is not sending events"
  return html`<p class="warn interruption" role="status">${cause}. The list resumes automatically.</p>`
}

const rateList = (perSecond: Readonly<Record<string, number>>) =>
  html`<dl class="rates" id="rates">${
    Object.entries(perSecond).map(([kind, rate]) =>
      html`<div key=${kind}><dt>${kind}</dt><dd>${count(rate)}<small>/s</small></dd></div>`
    )
  }</dl>${note("Too many events to list. Only rare ones are shown.")}`

/** The highlight color of each event kind that needs attention. */
const tones: Partial<Record<EventKind, string>> = {
  expired: "bad",
  gap: "bad",
  "cut-off": "bad",
  notice: "warn",
  left: "warn"
}

const eventRow = (event: FeedEvent) => {
  const at = ("name" in event.data ? event.data.at : undefined) ?? event.receivedAt
  return html`<li key=${event.id + event.event}><span class="quiet">${timeOfDay(at)}</span>${" "}
    <span class=${`kind ${tones[event.event] ?? ""}`}>${event.event}</span> <span>${describe(event)}</span></li>`
}

const describe = (event: FeedEvent) => {
  switch (event.event) {
    case "leader":
      return `${event.data.leaderId ?? "another node"} is the leader in term ${event.data.term}`
    case "gap":
      return `some events are missing: ${event.data.reason}`
    case "cut-off":
      return `the node closed the stream: ${event.data.reason}`
    default: {
      const { name, queueLength, runKey } = event.data
      const details = [
        ...runKey === undefined ? [] : [`run key ${runKey}`],
        ...detailsOf(event),
        ...queueLength > 0 ? [`${count(queueLength)} waiting`] : []
      ]
      return html`<a href=${lockHref(name)}><code>${name}</code></a> ${clientName(event.data)}<span class="quiet">${
        details.map((detail) => `, ${detail}`).join("")
      }</span>`
    }
  }
}

const detailsOf = ({ data, event }: FeedEvent): ReadonlyArray<string> => {
  switch (event) {
    case "granted":
      return [`token ${data.token}`, `waited ${duration(data.waitedMs)}`]
    case "released":
    case "expired":
      return [
        ...data.completed === undefined ? [] : [describeCompletion(data.completed)],
        `token ${data.token}`,
        `held ${duration(data.heldMs)}`,
        ...data.reason === "released" ? [] : [endReason(data.reason)]
      ]
    case "left":
      return [`waited ${duration(data.waitedMs)}`, data.reason]
    case "notice":
      return [
        `token ${data.token}`,
        `force-release in ${duration(data.endsInMs)}${data.by && ` by ${data.by}`}`,
        ...data.reason === undefined ? [] : [data.reason]
      ]
    default:
      return []
  }
}
