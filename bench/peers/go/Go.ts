/**
 * Holdfast's Go package in the comparison.
 */
import { Effect } from "effect"
import { compile } from "../etcd/Etcd.ts"
import type { Package } from "../Package.ts"

export const Go: Package = {
  needs: ["go"],
  hint: "install Go",
  drivers: Effect.map(
    compile(new URL("load.go", import.meta.url)),
    (
      program
    ) => [
      { name: "Holdfast, Go", command: [program], hasOpenLoop: true },
      { name: "Holdfast, Go over plain HTTP", command: ["env", "HOLDFAST_STREAMING=false", program] }
    ]
  )
}
