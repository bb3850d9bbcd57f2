/**
 * Formats numbers, times and client names consistently across pages.
 */
import type { Holder } from "../api/Holder.ts"

// `toLocaleString` creates a formatter on every call, which costs far more than the formatting.
const numberFormat = new Intl.NumberFormat("en")

/** Formats a number with thousands separators. Do not use it for fencing tokens, which users paste into searches. */
export const count = (value: number): string => numberFormat.format(value)

export const plural = (value: number, noun: string): string => `${count(value)} ${noun}${value === 1 ? "" : "s"}`

/** Formats a duration for detail views. Durations under one hour are precise to the second. */
export const duration = (millis: number): string => {
  if (millis < 1000) return `${Math.round(millis)} ms`
  const seconds = Math.floor(millis / 1000)
  if (seconds >= 60 && seconds < 3600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`
  return shortDuration(millis)
}

/** Formats a duration for lists, with low precision so that the text is short and rarely changes. */
export const shortDuration = (millis: number): string => {
  const minutes = Math.floor(millis / 60_000)
  if (minutes < 1) return `${Math.max(0, Math.floor(millis / 1000))} s`
  if (minutes < 60) return `${minutes} min`
  if (minutes < 1440) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`
  return `${Math.floor(minutes / 1440)} d ${Math.floor((minutes % 1440) / 60)} h`
}

/** Describes when a lease ends. A plain countdown would be misleading, because a live client keeps renewing. */
export const expiry = (
  { expires, expiresInMs, holdEndsInMs, kept }: Pick<Holder, "expires" | "expiresInMs" | "holdEndsInMs" | "kept">
): string => {
  if (kept) return `in ${duration(expiresInMs)} (client has left)`
  if (holdEndsInMs !== undefined) return `in ${duration(holdEndsInMs)} at the latest`
  return expires ?? `if not renewed in ${duration(expiresInMs)}`
}

/** Why a grant ended. The API calls a force-release `freed`. */
export const endReason = (reason: string): string => reason === "freed" ? "force-released" : reason

/** How a run with a key ended. */
export const describeCompletion = (completed: boolean): string => completed ? "completed" : "not completed"

const pad = (value: number) => String(value).padStart(2, "0")

const isoDate = (date: Date) => [date.getFullYear(), pad(date.getMonth() + 1), pad(date.getDate())].join("-")

export const timeOfDay = (time: string | number): string => {
  const date = new Date(time)
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map(pad).join(":")
}

/** Formats a date and time independently of the locale. The date is omitted if it is today. */
export const dateTime = (time: string | number | null): string => {
  if (time === null) return "unknown"
  const date = isoDate(new Date(time))
  return date === isoDate(new Date()) ? timeOfDay(time) : `${date} ${timeOfDay(time)}`
}

/** Returns the owner ID to display next to a client label, or an empty string if the ID was auto-generated. */
export const visibleOwner = (owner = ""): string => /^[a-z0-9]{5}-[a-z0-9]+$/.test(owner) ? "" : owner

export const clientName = ({ label = "", owner }: Partial<Pick<Holder, "label" | "owner">>): string =>
  [label, visibleOwner(owner)].filter((part) => part !== "").join(" / ") || "no label"

/** Removes case and accents, as the node's searches do. */
export const searchable = (text: string): string =>
  text.toLowerCase().normalize("NFD").replaceAll(/[\u0300-\u036f]/g, "").normalize()

/** Joins names into an English list, such as "a, b and c". */
export const enumerate = (names: ReadonlyArray<string>): string =>
  names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`
