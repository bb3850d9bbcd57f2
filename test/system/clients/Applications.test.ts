/** The programs of the Python and Go READMEs on a real cluster, whose leader is killed while they hold locks. */
import { layer } from "@effect/vitest"
import { Effect } from "effect"
import { findPython } from "../../../scripts/packages/tools.ts"
import { SharedCluster } from "../../scenarios/conformance/Cluster.ts"
import { go, pythonDependencies, pythonWith } from "../../support/adapters/Toolchains.ts"
import { has } from "../../support/Prerequisite.ts"
import * as PostgreSql from "../../support/servers/PostgreSqlServer.ts"
import { redisPrograms } from "../../support/servers/RedisServer.ts"
import { assertApplicationsSurvive } from "./applications.ts"
import { assertManagersTakeTurns } from "./controllers.ts"
import { assertProgramsTakeTurns } from "./installed.ts"

const installers = [...pythonDependencies, "flit_core", "pip"]
const frameworks = ["fastapi", "uvicorn", "django", "gunicorn", "psycopg", "celery", "redis", "gevent", "eventlet"]

layer(SharedCluster.layer, { excludeTestServices: true })("While the leader is killed", (it) => {
  it.effect.runIf(has(go, pythonWith(...installers)))(
    "the installed README programs and holdfast run exclude each other",
    () =>
      Effect.flatMap(SharedCluster.healed, (cluster) => assertProgramsTakeTurns(findPython(...installers)!, cluster))
  )

  it.effect.runIf(has(pythonWith(...frameworks), ...redisPrograms) && PostgreSql.isInstalled)(
    "FastAPI, Django and Celery applications keep their locks",
    () =>
      SharedCluster.healed.pipe(
        Effect.flatMap((cluster) => assertApplicationsSurvive(findPython(...frameworks)!, cluster)),
        Effect.scoped,
        Effect.provide(PostgreSql.PostgreSqlServer.layer)
      )
  )

  it.effect.runIf(has(go))(
    "two Kubernetes controller managers take turns",
    () => Effect.flatMap(SharedCluster.healed, assertManagersTakeTurns)
  )
})
