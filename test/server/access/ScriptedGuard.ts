/** A guard whose decisions the test controls. It records each check as `OPERATION` or `OPERATION NAME`. */
import { vi } from "@effect/vitest"
import { Effect } from "effect"
import { Permissions } from "../../../src/access/Permissions.ts"
import { Forbidden } from "../../../src/api/Problems.ts"
import type { Guard } from "../../../src/server/access/AuthorizationGuard.ts"

type Service = Guard["Service"]

export const denial = new Forbidden({ detail: "denied" })

export const makeGuard = (may: ReadonlyArray<string> | null = null) => {
  const permissions = may && new Permissions(may)
  const checks: Array<string> = []
  const denied = new Set<string>()
  const watches = new Map<string, () => void>()
  const checkOf = (operation: string, name?: string) => name === undefined ? operation : `${operation} ${name}`
  const guard = {
    authorize: (_, operation, name) => {
      checks.push(checkOf(operation, name))
      return denied.has(checkOf(operation, name)) ? denial : null
    },
    watchPermission: (_, operation, name, onDenied) => {
      watches.set(checkOf(operation, name), () => onDenied(denial))
      return () => void watches.delete(checkOf(operation, name))
    },
    awaitConfirmation: () => Effect.sync(() => void checks.push("confirmation")),
    isExempt: vi.fn(() => false),
    isConfirmed: vi.fn(() => true),
    confirm: vi.fn<Service["confirm"]>(),
    permissionsOf: vi.fn(() => permissions),
    checkRate: vi.fn<Service["checkRate"]>(() => null),
    refundRate: vi.fn<Service["refundRate"]>(),
    audit: vi.fn<Service["audit"]>()
  } satisfies Partial<Service>
  return { checks, denied, guard, watches, audited: () => guard.audit.mock.calls.map(([, entry]) => entry) }
}
