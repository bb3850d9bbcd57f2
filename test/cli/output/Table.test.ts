/**
 * Table columns line up for any content, with or without color.
 */
import { assert, describe, it } from "@effect/vitest"
import { stripVTControlCharacters } from "node:util"
import { colored, plain } from "../../../src/cli/output/Style.ts"
import { table } from "../../../src/cli/output/Table.ts"

const rows = [
  { color: "cyan", cells: ["node1", "7", "x"] },
  { color: "red", cells: ["node10", "12345", "long"] }
] as const

describe("A table", () => {
  it("a table makes each column as wide as its widest cell", () => {
    assert.deepStrictEqual(table(["node", "pid", "data"], rows, plain).split("\n"), [
      "node    pid    data",
      "node1   7      x",
      "node10  12345  long"
    ])
  })

  it("a table escapes newlines and control characters in cells", () => {
    const odd = [{ color: "red", cells: ["a\nb", "\u001b[2J", "\u202ex"] }] as const
    assert.deepStrictEqual(table(["node", "pid", "data"], odd, plain).split("\n"), [
      "node  pid        data",
      String.raw`a\nb  \u001b[2J  \u202ex`
    ])
  })

  it("a table escapes invisible characters that could disguise a name", () => {
    const names = ["x\u200by", "x\ufeff", "x\u{e0041}", "x\u200dy", "x\u00ad"]
    const [, ...rows] = table(["name"], names.map((name) => ({ color: "red", cells: [name] })), plain).split("\n")
    assert.deepStrictEqual(rows, [
      String.raw`x\u200by`,
      String.raw`x\ufeff`,
      String.raw`x\udb40\udc41`,
      String.raw`x\u200dy`,
      String.raw`x\u00ad`
    ])
  })

  it("a table aligns wide characters, emoji and combining marks", () => {
    const wide = ["日本語", "e\u0301te\u0301", "👨‍👩‍👧", "👍🏽", "🇯🇵", "⚠️", "ｱ", "한국", "नमस्ते"]
    const text = table(["lock", "token"], wide.map((cell) => ({ color: "red", cells: [cell, "7"] })), plain)
    assert.deepStrictEqual(text.split("\n"), [
      "lock    token",
      "日本語  7",
      "e\u0301te\u0301     7",
      "👨‍👩‍👧      7",
      "👍🏽      7",
      "🇯🇵      7",
      "⚠️      7",
      "ｱ       7",
      "한국    7",
      "नमस्ते    7"
    ])
  })

  it("a table narrows the gaps between columns if that makes it fit the terminal", () => {
    const lines = (columns: number) => table(["node", "pid", "data"], rows, plain, columns).split("\n")
    assert.deepStrictEqual(lines(19), ["node    pid    data", "node1   7      x", "node10  12345  long"])
    assert.deepStrictEqual(lines(18), ["node   pid   data", "node1  7     x", "node10 12345 long"])
    // Too wide even with narrow gaps.
    assert.deepStrictEqual(lines(16), lines(19))
  })

  it("a table lets the last cell of a short row span the remaining columns", () => {
    const text = table(["node", "pid", "data"], [...rows, { color: "red", cells: ["node2", "has ended"] }], plain)
    assert.deepStrictEqual(text.split("\n"), [
      "node    pid    data",
      "node1   7      x",
      "node10  12345  long",
      "node2   has ended"
    ])
  })

  it("a table has the same layout with and without color", () => {
    const text = table(["node", "pid", "data"], rows, colored)
    assert.include(text, "\u001b[36mnode1 \u001b[39m  7")
    assert.strictEqual(stripVTControlCharacters(text), table(["node", "pid", "data"], rows, plain))
  })
})
