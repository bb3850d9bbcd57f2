/**
 * The clients that the conformance suite runs: the real ones, which must pass every scenario, and copies with an
 * injected bug, each of which must fail the scenario that covers the bug.
 */
import { Effect } from "effect"
import { goAdapter, javaAdapter, pythonAdapter, typescriptAdapter } from "../../support/adapters/Programs.ts"
import { go, java, python } from "../../support/adapters/Toolchains.ts"
import * as Faults from "./FaultScenarios.ts"
import * as Locking from "./LockingScenarios.ts"
import type { Subject } from "./Suite.ts"

export const subjects: ReadonlyArray<Subject> = [
  { name: "TypeScript", library: "typescript", needs: [], program: Effect.succeed(typescriptAdapter) },
  { name: "Python", library: "python", needs: [python], program: pythonAdapter("threads") },
  { name: "asyncio", library: "asyncio", needs: [python], program: pythonAdapter("tasks") },
  { name: "Go", library: "go", needs: [go], program: goAdapter(null) },
  { name: "Java", library: "java", needs: [java], program: javaAdapter },
  {
    name: "Python that outlives its lease",
    library: "python",
    needs: [python],
    program: pythonAdapter("threads", { file: "_session.py", from: "_LOST_AFTER = 0.9", to: "_LOST_AFTER = 90" }),
    mustFail: { scenario: Faults.partition, message: /still held after another client got it/ }
  },
  {
    name: "Python that ignores the pin",
    library: "python",
    needs: [python],
    program: pythonAdapter("threads", {
      file: "_credentials.py",
      from: "_pin_of_certificate(certificate) != pin",
      to: "False"
    }),
    mustFail: { scenario: Faults.impostor, message: /sent a request to the impostor/ }
  },
  {
    name: "Go that releases on close",
    library: "go",
    needs: [go],
    program: goAdapter({ file: "renewer.go", from: "s.close()", to: "s.stop(ReasonClosed); s.end(0)" }),
    mustFail: { scenario: Locking.shutdown, message: /released while the work was running/ }
  },
  {
    name: "Go that dials only its first address",
    library: "go",
    needs: [go],
    program: goAdapter({
      file: "driver.go",
      from: "d.dial(action.ID, d.nodes.named(action.Address),",
      to: "d.dial(action.ID, d.nodes.all()[0],"
    }),
    mustFail: { scenario: Faults.frozenNode, message: /kept trying the frozen node/ }
  }
]
