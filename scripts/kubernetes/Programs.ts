/** A program in each client language that takes a lock, configured only by the environment of the guide's pod. */
import { cpSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { root, run } from "./Commands.ts"

const sources = {
  "program.mjs": `import { createClient } from "/opt/holdfast/dist/promise.js"
const client = await createClient({ nodes: [process.env.HOLDFAST_NODES] })
await client.withLock("billing/typescript", () => console.log("TypeScript"))
await client.close()
`,
  "program.py": `from holdfast import Client
with Client() as client, client.lock("billing/python", ttl=120):
    print("Python")
`,
  "go/go.mod": `module program\ngo 1.19\nrequire holdfast v0.0.0\nreplace holdfast => "${join(root, "clients/go")}"\n`,
  "go/main.go": `package main
import ("context"; "fmt"; "log"; "holdfast")
func main() {
  client, err := holdfast.New(holdfast.Config{})
  if err != nil { log.Fatal(err) }
  defer client.Close(context.Background())
  if _, err := client.Acquire(context.Background(), "billing/go"); err != nil { log.Fatal(err) }
  fmt.Println("Go")
}
`
}

/** The commands that run the programs, in a pod that mounts them at /programs. Each prints its language. */
export const programCommands = ["node /programs/program.mjs", "python3 /programs/program.py", "/programs/go/program"]

export const buildPrograms = async (directory: string): Promise<void> => {
  mkdirSync(join(directory, "go"), { recursive: true })
  for (const [name, source] of Object.entries(sources)) writeFileSync(join(directory, name), source)
  cpSync(join(root, "clients/python/src/holdfast"), join(directory, "holdfast"), { recursive: true })
  await run("sh", ["-c", `cd "$0" && go build -buildvcs=false -mod=mod`, join(directory, "go")])
}
