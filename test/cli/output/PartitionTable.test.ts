/** The table of workers that `holdfast locks NAME/` prints. */
import { assert, it } from "@effect/vitest"
import { hasMembers, partitionTable } from "../../../src/cli/output/PartitionTable.ts"

const members = {
  name: "orders/members",
  holders: [
    { label: "web3", token: 7, value: "partitions=24" },
    { label: "web1", token: 1, value: "partitions=12" },
    { label: "web2", token: 2, value: "partitions=12" },
    { label: "web2", token: 9, value: "suspended=2" }
  ]
}

it("the table shows each worker's state and partitions, and the partitions without a worker", () => {
  const shares = { web1: [10, 0, 1, 2, 4, 9], old: [3, 5, 40] }
  const held = Object.entries(shares).flatMap(([label, share]) =>
    share.map((number) => ({ name: `orders/partitions/${number}`, holders: [{ label, token: 20 + number }] }))
  )
  const others = [{ name: "orders/partitions/6", holders: [] }, { ...members, name: "orders/partitions/x" }]
  assert.deepStrictEqual(partitionTable(members, [...held, ...others], (_, text) => text).split("\n"), [
    "worker  state         share  partitions (of 12)",
    "web1    active        6      0-2 4 9-10",
    "web2    suspended     0      -",
    "web3    expects 24    0      -",
    "old     not a member  3      3 5 40",
    "-       no worker     4      6-8 11"
  ])
})

it("a lock has members only if a holder's value gives a number of partitions", () => {
  assert.isTrue(hasMembers(members))
  assert.isFalse(hasMembers({ ...members, holders: [{ label: "web1", token: 1, value: "10.0.0.1" }] }))
})
