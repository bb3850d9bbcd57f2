/**
 * The liveness, readiness and metrics endpoints, for supervisors, load balancers and Prometheus.
 *
 * A node is alive if it responds. A node is ready if it has a leader and has caught up with the leader's log.
 */
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, HttpApiSchema, OpenApi } from "effect/http-api"
import { Authentication } from "./Authentication.ts"
import { NoLeaderResponse } from "./Problems.ts"

/** The Prometheus text format. */
const MetricsText = Schema.String.pipe(
  HttpApiSchema.asText({ contentType: "text/plain; version=0.0.4; charset=utf-8" })
)

export const makeHealthGroup = () =>
  HttpApiGroup.make("health")
    .annotate(OpenApi.Description, "For supervisors, load balancers and Prometheus.")
    .add(
      HttpApiEndpoint.get("alive", "/healthz", {
        success: Schema.Struct({ alive: Schema.Literal(true) }).annotate({ identifier: "Alive" })
      }).annotate(OpenApi.Summary, "Check liveness"),
      HttpApiEndpoint.get("ready", "/readyz", {
        success: Schema.Struct({ ready: Schema.Literal(true) }).annotate({ identifier: "Ready" }),
        error: NoLeaderResponse
      }).annotate(OpenApi.Summary, "Check readiness: this node has a leader, has caught up and is not too slow"),
      HttpApiEndpoint.get("metrics", "/metrics", { success: MetricsText })
        .annotate(OpenApi.Summary, "Get this node's Prometheus metrics")
        .middleware(Authentication)
    )
