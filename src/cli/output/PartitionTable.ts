/**
 * Renders which worker has which partitions, from the locks of docs/internals/partitions.md. Only the label links a
 * partition's holder to a member, so workers with the same label share a row.
 */
import type { LockView } from "../../api/LockEndpoints.ts"
import { countMax, numbersOf } from "../../client/partitions/Planner.ts"
import type { Style } from "./Style.ts"
import { type Row, table } from "./Table.ts"

type Lock = Pick<LockView, "name"> & {
  readonly holders: ReadonlyArray<Pick<LockView["holders"][number], "label" | "token" | "value">>
}

/** Whether a worker that divides partitions holds this lock as a member. */
export const hasMembers = ({ holders }: Lock): boolean => numbersOf(holders, "partitions").size > 0

export const partitionTable = ({ holders }: Lock, partitions: ReadonlyArray<Lock>, style: Style): string => {
  const counts = numbersOf(holders, "partitions")
  const suspended = new Set(numbersOf(holders, "suspended").values())
  const members = holders.filter(({ token }) => counts.has(token)).toSorted((a, b) => a.token - b.token)
  const count = counts.get(members[0]!.token)!
  const stateOf = (token: number) =>
    counts.get(token) !== count ? `expects ${counts.get(token)}` : suspended.has(token) ? "suspended" : "active"
  const owners = new Map(partitions.flatMap(({ holders: [holder], name }) => {
    const number = /\/partitions\/(\d+)$/.exec(name)?.[1]
    return number === undefined || holder === undefined ? [] : [[Number(number), holder.label] as const]
  }))
  const numbers = new Set([...Array(Math.min(count, countMax)).keys(), ...owners.keys()])
  const shares = Map.groupBy([...numbers].toSorted((a, b) => a - b), (number) => owners.get(number))
  const rows = [...new Set([...members.map(({ label }) => label), ...shares.keys()])].map((label): Row => {
    const states = members.filter((member) => member.label === label).map(({ token }) => stateOf(token))
    const state = label === undefined ? "no worker" : states.join(", ") || "not a member"
    const share = shares.get(label) ?? []
    return {
      color: state === "active" ? "green" : "yellow",
      cells: [label || "-", state, String(share.length), rangesOf(share)]
    }
  })
  return table(["worker", "state", "share", `partitions (of ${count})`], rows, style)
}

/** Formats ascending numbers as in `0-3 7 9-10`. */
const rangesOf = (numbers: ReadonlyArray<number>): string =>
  numbers.map((number, at) => {
    if (numbers[at - 1] !== number - 1) return ` ${number}`
    return numbers[at + 1] === number + 1 ? "" : `-${number}`
  }).join("").trim() || "-"
