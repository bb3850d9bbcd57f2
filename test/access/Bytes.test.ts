/** Access commands in the log and access state in snapshots must stay readable. */
import { assert, describe, it } from "@effect/vitest"
import type { AccessCommand } from "../../src/access/AccessCommand.ts"
import { AccessTable } from "../../src/access/AccessTable.ts"
import * as Codec from "../../src/node/codec/Codec.ts"

const asked = { request: "n1/3f9a/17", by: "operator", from: "10.0.0.7" }
const may = ["acquire:jobs/*", "see"]

const commands: ReadonlyArray<AccessCommand> = [
  { _tag: "MakeKey", ...asked, account: "worker", may, hash: "3fa9c0de", endsAt: 1_900_000_000_000 },
  { _tag: "MakeKey", ...asked, account: "worker", may: null, hash: "81bc", endsAt: null, limits: { sessions: 9 } },
  { _tag: "SetRights", ...asked, account: "worker", may, limits: { locks: 7, waiters: 5, rate: 3 } },
  { _tag: "Revoke", ...asked, account: "worker", key: "81bc" },
  { _tag: "RequireKey", ...asked, isRequired: true },
  { _tag: "Close", ...asked },
  { _tag: "Revoke", ...asked, account: "nobody", key: null, now: true },
  { _tag: "Open", ...asked }
]

const entry =
  "BfUBoxhcUHvxJxDxAnj2BCAIcwoS4YBI4PX40xQGd29ya2VykJvBqh8KbjEvM2Y5YS8xN6DJ+YoqCG9wZXJhdG9yqIew80oIMTAuMC4wLjfw6rTtZA" +
  "cEgOCZjcxuiP2usWcIM2ZhOWMwZGWwmNyoaxULAg5hY3F1aXJlOmpvYnMvKgNzZWVhChLhgEjg9fjTFAZ3b3JrZXKQm8GqHwpuMS8zZjlhLzE3oMn5" +
  "iioIb3BlcmF0b3KorIHhKgbhvK7BCRKoh7DzSggxMC4wLjAuN/DqtO1kAQKI/a6xZwQ4MWJjsJjcqGsBAm8KYmDFneD1+NMUBndvcmtlcpCbwaofCm" +
  "4xLzNmOWEvMTegyfmKKghvcGVyYXRvcqisgeEqEuGewL8QCpnShs1BDrnG86BXBqiHsPNKCDEwLjAuMC43sJjcqGsUAg5hY3F1aXJlOmpvYnMvKgNz" +
  "ZWVICrZTVWvg9fjTFAZ3b3JrZXKQm8GqHwpuMS8zZjlhLzE3oMn5iioIb3BlcmF0b3LghrmFNAUFODFiY6iHsPNKCDEwLjAuMC43Ngr6oAf+hNnx1g" +
  "WQm8GqHwpuMS8zZjlhLzE3oMn5iioIb3BlcmF0b3Koh7DzSggxMC4wLjAuNzEKiUbbB5CbwaofCm4xLzNmOWEvMTegyfmKKghvcGVyYXRvcqiHsPNK" +
  "CDEwLjAuMC43SQq2U1VrvK+zrBTg9fjTFAZub2JvZHmQm8GqHwpuMS8zZjlhLzE3oMn5iioIb3BlcmF0b3LghrmFNAECqIew80oIMTAuMC4wLjcxCg" +
  "p2yKOQm8GqHwpuMS8zZjlhLzE3oMn5iioIb3BlcmF0b3Koh7DzSggxMC4wLjAuNwA="

const state =
  "zAMgi6WSsAPo79HlG4EBAX8A/dmhRAz2weKF42jFlZCsBTDhvK7BCRLhnsC/EAqZ0obNQQ65xvOgVwbm++bpCAx3b3JrZXKGw4u1DSgCHGFjcXVpcm" +
  "U6am9icy8qBnNlZc2RqMoPUgEnAP3ZoUQM9sHiheNors3WzQwOBIDgmY3MbtHvlfYMEDNmYTljMGRl0fS6yh0OwNaE+yGsAgZvALC78IYCEG1ha2Ut" +
  "a2V53I6/ygIOBXdvcmtlcpSZr6EFEG9wZXJhdG9yiKuUuQUM9sHiheNo9YC2rgkQMTAuMC4wLjeGw4u1DSoLAg5hY3F1aXJlOmpvYnMvKgNzZWXNka" +
  "jKDxQBEDNmYTljMGRlOAEQbWFrZS1rZXkOBXdvcmtlcgEM9sHiheNoASoLAg5hY3F1aXJlOmpvYnMvKgNzZWUMAQg4MWJjNQEUc2V0LXJpZ2h0cw4F" +
  "d29ya2VyAQz2weKF42gBKgsCDmFjcXVpcmU6am9icy8qA3NlZQIAHgEMcmV2b2tlDgV3b3JrZXIBDPbB4oXjaAECAgQBAxYBCmNsb3NlAgIBDPbB4o" +
  "XjaAECAgIAFQEIb3BlbgICAQz2weKF42gBAgICAKv9n8dT"

const read = (base64: string) => Buffer.from(base64, "base64")

describe("Stored access data", () => {
  it("stored access data decodes from a format 5 entry", () => {
    const batch = { access: commands, commands: [], note: { wallMillis: 1_800_000_000_123, historyMax: 10_000 } }
    assert.deepStrictEqual(Codec.batch.decode(read(entry)), batch)
    // A new entry differs only in its first byte, the format.
    assert.deepStrictEqual(Buffer.from(Codec.batch.encode(batch)).subarray(1), read(entry).subarray(1))
  })

  it("stored access data decodes from a snapshot", () => {
    const table = new AccessTable()
    table.applyAll(commands, 1_800_000_000_123)
    assert.strictEqual(new AccessTable(Codec.accessState.decode(read(state))).digest(), table.digest())
    assert.strictEqual(Buffer.from(Codec.accessState.encode(table.state)).toString("base64"), state)
  })
})
