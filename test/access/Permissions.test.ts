/** Parsing and evaluation of permissions. */
import { assert, describe, it } from "@effect/vitest"
import { Result } from "effect"
import { checked, includes, type LockPermission, lockPermissions, Permissions } from "../../src/access/Permissions.ts"

const allowed = (may: ReadonlyArray<string>, name: string): ReadonlyArray<LockPermission> => {
  const rights = new Permissions(may)
  return lockPermissions.filter((kind) => rights.allows(kind, name))
}

describe("Permissions", () => {
  it("permissions apply to an exact name or to a prefix", () => {
    assert.deepStrictEqual(allowed(["acquire:jobs/*"], "jobs/nightly"), ["look", "acquire"])
    assert.deepStrictEqual(allowed(["acquire:jobs/*"], "jobs/"), ["look", "acquire"])
    assert.deepStrictEqual(allowed(["acquire:jobs/*"], "jobs"), [])
    assert.deepStrictEqual(allowed(["acquire:jobs"], "jobs"), ["look", "acquire"])
    assert.deepStrictEqual(allowed(["acquire:jobs"], "jobs/nightly"), [])
  })

  it("permissions are additive in any order", () => {
    for (const may of [["look:*", "acquire:a", "free:b*"], ["free:b*", "acquire:a", "look:*"]]) {
      assert.deepStrictEqual(allowed(may, "a"), ["look", "acquire"])
      assert.deepStrictEqual(allowed(may, "bc"), ["look", "acquire", "free"])
      assert.deepStrictEqual(allowed(may, "c"), ["look"])
    }
  })

  it("a cluster permission implies the lower ones, and `admin` implies all", () => {
    const operator = new Permissions(["operate"])
    assert.deepStrictEqual([operator.has("see"), operator.has("operate"), operator.has("admin")], [true, true, false])
    assert.deepStrictEqual(allowed(["operate"], "a"), [])
    assert.deepStrictEqual(allowed(["admin"], "a"), ["look", "acquire", "free"])
    assert.isFalse(new Permissions(["free:*"]).has("see"))
  })

  it("only `admin` implies the `backup` permission", () => {
    const nightly = new Permissions(["backup"])
    assert.deepStrictEqual((["see", "backup", "operate", "admin"] as const).map((power) => nightly.has(power)), [
      false,
      true,
      false,
      false
    ])
    assert.deepStrictEqual(allowed(["backup"], "a"), [])
    assert.deepStrictEqual([["operate"], ["admin"]].map((may) => new Permissions(may).has("backup")), [false, true])
  })

  it("permissions report whether they cover a whole prefix", () => {
    const rights = new Permissions(["look:jobs/*", "acquire:a"])
    assert.deepStrictEqual(["jobs/", "jobs/a", "jobs", "", "a"].map((one) => rights.allowsAll("look", one)), [
      true,
      true,
      false,
      false,
      false
    ])
    assert.deepStrictEqual(lockPermissions.map((kind) => rights.allowsSome(kind)), [true, true, false])
  })

  it("the highest permission for a name applies, and does not extend to other names or prefixes", () => {
    const permissions = new Permissions(["free:a", "look:a", "look:b", "look:c*", "free:d*", "free:d*", "frees"])
    assert.deepStrictEqual(permissions.within("free", ""), ["d*", "a"])
    assert.deepStrictEqual(permissions.within("look", "b"), ["b"])
    assert.deepStrictEqual([permissions.allows("acquire", "b"), permissions.allowsAll("acquire", "c")], [false, false])
    assert.isFalse(new Permissions(["see"]).allowsSome("look"))
  })

  it("a cluster permission includes only the permissions that it implies", () => {
    assert.deepStrictEqual(["see", "backup"].map((other) => includes("operate", other)), [true, false])
  })

  it.each([
    ["looks", `"looks" is not a permission: use look:NAME, acquire:NAME, free:NAME, see, backup, operate or admin`],
    ["look:*a", `"look:*a" has a * that is not at its end`]
  ])("the error for %s names its cause", (text, message) => {
    assert.deepStrictEqual(checked(text), Result.fail(message))
  })

  it("a permission has at most 1,024 characters", () => {
    assert.isTrue(Result.isSuccess(checked("look:".padEnd(1_024))))
    assert.deepStrictEqual(checked("look:".padEnd(1_025)), Result.fail("a permission is longer than any lock name"))
  })

  it("an invalid permission is rejected with a list of the valid ones", () => {
    const wrong = ["", "look", "look:", "read:a", ":a", "Admin", "look:a*b", "look:**", `look:${"a".repeat(1_020)}`]
    for (const text of wrong) assert.isTrue(Result.isFailure(checked(text)), text)
    for (const text of ["look:a", "acquire:*", "free:a:b*", "see", "backup", "operate", "admin"]) {
      assert.deepStrictEqual(checked(text), Result.succeed(text))
    }
  })
})
