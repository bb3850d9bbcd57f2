/**
 * The transcript language: one command per line, followed by everything that the cores did in response.
 */
import { Event } from "../../../src/raft/Event.ts"
import { NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as MembershipChanges from "../../../src/raft/MembershipChanges.ts"
import { defaultSettings } from "../../../src/raft/RaftState.ts"
import { namesOf } from "./build.ts"
import { Cluster, type Envelope } from "./Cluster.ts"
import { formatAction, formatMessage, formatRoleChange, roleOf } from "./transcriptFormat.ts"

type Command = (...words: ReadonlyArray<string>) => void

export class Transcript {
  #cluster = new Cluster()
  #lines: Array<string> = []
  /** The indentation of output below its command. */
  #indent = "  "
  #reads = 0

  /** Runs one command and returns its output. */
  run(line: string): string {
    const [name = "", ...words] = line.split(/\s+/)
    const command = this.#commands[name]
    if (!command) throw new Error(`unknown command: ${line}`)
    this.#lines = []
    command(...words)
    return this.#lines.length === 0 ? "  (nothing)" : this.#lines.join("\n")
  }

  readonly #commands: Readonly<Record<string, Command>> = {
    /**
     * `nodes 3` starts with empty disks, and `nodes 3 n1=1,1,2 n2=1` with logs of these terms. `nodes 3 joiner` adds a
     * joining node. With `unseen=n3`, the logs do not record the store of n3.
     */
    nodes: (count, ...words) => this.#make(Number(count), words),
    start: (...names) => void this.#cluster.start(...names),
    crash: (name) => this.#cluster.crash(name!),
    restart: (name) => void this.#cluster.start(name!),
    /** With `rejoin`, the node requests to join with its new disk. */
    wipe: (name, store, rejoin) => this.#cluster.wipe(name!, StoreId.make(store!), rejoin !== undefined),
    /** The node has taken a snapshot of all committed entries, or a snapshot that it was sending was lost. */
    snapshot: (name) => this.#cluster.snapshot(name!),
    "fail-snapshot": (name, peer) => this.#cluster.failSnapshot(name!, peer!),
    /** `repair n1 n3` installs the latest snapshot of n3 on the diverged node n1. */
    diverge: (name) => this.#cluster.feed(name!, Event.Diverged()),
    repair: (name, source) => {
      this.#cluster.feed(name!, Event.RepairFetched({ snapshot: this.#cluster.state(source!).snapshot! }))
      this.#cluster.feed(name!, Event.Repaired())
    },
    hold: (name) => this.#cluster.hold(name!),
    sync: (name) => this.#cluster.sync(name!),
    timeout: (name) => this.#cluster.timeout(name!),
    silent: (name) => this.#cluster.silent(name!),
    heartbeat: (name) => this.#cluster.heartbeat(name!),
    "check-quorum": (name) => this.#cluster.checkQuorum(name!),
    propose: (name, ...words) =>
      this.#cluster.feed(name!, Event.Proposed({ bytes: new TextEncoder().encode(words.join(" ")), time: 0 })),
    transfer: (name, to) => this.#cluster.feed(name!, Event.TransferRequested({ to: to ? NodeId.make(to) : null })),
    add: (name, nodeId) =>
      this.#change(name!, { _tag: "AddLearner", nodeId: NodeId.make(nodeId!), raft: `${nodeId}:9081` }),
    remove: (name, nodeId) => this.#change(name!, { _tag: "Remove", nodeId: NodeId.make(nodeId!) }),
    read: (name) => this.#cluster.feed(name!, Event.ReadRequested({ read: this.#reads += 1 })),
    /** `cut n1 n2` cuts one link, and `cut n1` all links of n1. With `half-open`, neither side detects it. */
    cut: (name, ...words) => this.#pairs(name!, words, (a, b) => this.#cluster.cut(a, b, !words.includes("half-open"))),
    mend: (name, ...words) => this.#pairs(name!, words, (a, b) => this.#cluster.mend(a, b)),
    /** Applies to the messages now in flight, or with `first` to the first of them. */
    deliver: (first, ...words) =>
      void (first === "first"
        ? this.#deliver(filterOf(words), 1)
        : this.#deliver(filterOf(first ? [first, ...words] : []))),
    /** Also delivers all resulting messages. With `quietly`, prints only their count. */
    settle: (...words) => this.#settle(filterOf(words.filter((word) => word !== "quietly")), words.includes("quietly")),
    drop: (...words) => {
      for (const envelope of this.#cluster.drop(filterOf(words))) this.#print(`${route(envelope)} is lost`)
    },
    state: () => {
      for (const name of this.#cluster.names) this.#print(`${name} ${this.#stateOf(name)}`)
    }
  }

  #change(name: string, change: MembershipChanges.Change): void {
    const refusal = MembershipChanges.refusal(this.#cluster.state(name), change)
    if (refusal !== null) this.#print(`${name} refuses: ${refusal}`)
    this.#cluster.feed(name, Event.ChangeRequested({ change }))
  }

  #make(count: number, words: ReadonlyArray<string>): void {
    const joiners = words.filter((word) => word === "joiner").length
    const given = words.filter((word) => word.includes("=")).map((word) => word.split("="))
    const unseen = given.find(([name]) => name === "unseen")?.[1]
    const logs = given.filter(([name]) => name !== "unseen").map(([name, terms = ""]) =>
      [name!, terms.split(",").filter((term) => term !== "").map(Number)] as const
    )
    this.#cluster = new Cluster({
      voters: count,
      joiners,
      recorded: namesOf(count).filter((name) => name !== unseen),
      settings: keepsNothing,
      logs: Object.fromEntries(logs),
      observer: (before, after, actions) => {
        const lines = [...formatRoleChange(before, after), ...actions.map(formatAction)]
        for (const line of lines) this.#print(`${after.self} ${line}`)
      }
    })
  }

  #deliver(isSelected: (envelope: Envelope) => boolean, countMax = Infinity): number {
    const isReady = ({ to }: Envelope) => !this.#cluster.isWaiting(to)
    const envelopes = this.#cluster.wire.filter((envelope) => isSelected(envelope) && isReady(envelope))
    for (const envelope of envelopes.filter((_, at) => at < countMax)) {
      if (!isReady(envelope)) continue
      this.#print(route(envelope))
      this.#indent = "    "
      this.#cluster.deliver((other) => other === envelope)
      this.#indent = "  "
    }
    return envelopes.length
  }

  #settle(isSelected: (envelope: Envelope) => boolean, isQuiet: boolean): void {
    let count = 0
    while (true) {
      const delivered = this.#deliver(isSelected)
      if (delivered === 0) break
      count += delivered
    }
    if (isQuiet) this.#lines = [`  ${count} messages`]
  }

  #pairs(name: string, words: ReadonlyArray<string>, change: (a: string, b: string) => void): void {
    const others = words.filter((word) => word !== "half-open")
    for (const other of others.length > 0 ? others : this.#cluster.names) if (other !== name) change(name, other)
  }

  #stateOf(name: string): string {
    if (!this.#cluster.isUp(name)) return "is down"
    const state = this.#cluster.state(name)
    const { index } = state.log.start
    const compacted = index === 0 ? "" : `${index} compacted, then `
    return `${roleOf(state)}, log [${compacted}${this.#cluster.terms(name).join(" ")}], commit ${state.commitIndex}`
  }

  #print(line: string): void {
    this.#lines.push(`${this.#indent}${line}`)
  }
}

/** A snapshot replaces every entry that it covers. */
const keepsNothing = { ...defaultSettings, retainedEntries: 0 }

/** Message filters: `n1->n2`, `n1->` (from n1), `->n2` or `n2` (to n2). No filter matches everything. */
const filterOf = (words: ReadonlyArray<string>) => (envelope: Envelope): boolean =>
  words.length === 0 || words.some((word) => {
    const [from, to] = word.includes("->") ? word.split("->") : ["", word]
    return (!from || envelope.from === from) && (!to || envelope.to === to)
  })

const route = ({ from, message, to }: Envelope): string => `${from}->${to} ${formatMessage(message)}`
