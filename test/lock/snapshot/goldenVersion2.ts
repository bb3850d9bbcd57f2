/**
 * A golden snapshot in format 2, and the entries that produce it: records of every kind, then grants that end for every
 * reason. Never change this data: a node with such a snapshot on disk would no longer start. A new format gets a new
 * version, and this one must remain readable.
 */
import type { Note } from "../../../src/lock/EventRecorder.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { abandon, acquire, acquireImplicit, end, open, queue, release } from "../support/commands.ts"

/** These entries produce a record of every kind, with every field. */
const firstEntries: ReadonlyArray<readonly [time: number, ...commands: ReadonlyArray<LockCommand>]> = [
  [1_000, open("ann", 60_000), open("\u{1f600}", 3_600_000)],
  [
    1_010,
    acquire("a1", "ann", { lock: "held", owner: "o", value: "v\u00fc", maxHoldMs: 500, seq: 1, seqDone: 0 }),
    // A second attempt is answered with the same grant.
    acquire("a2", "ann", { lock: "held", owner: "o", seq: 2 }),
    acquire("a3", "\u{1f600}", { lock: "held", seq: 7 }),
    queue("a4", "\u{1f600}", { lock: "held", maxHoldMs: 86_400_000, lockDelayMs: 60_000, seq: 8 }),
    // Waits with two seqs.
    queue("a5", "\u{1f600}", { lock: "held", waitMs: 3_600_000, seq: 9 }),
    acquire("a6", "\u{1f600}", { lock: "held", mode: "shared", seq: 10 }),
    acquire("a7", "\u{1f600}", { lock: "timed out", owner: "w", maxHoldMs: 20 }),
    acquire("a8", "ann", { lock: "timed out", owner: "w", waitMs: 5, seq: 3 })
  ],
  [
    1_015,
    acquire("s1", "ann", { lock: "\u{1f600}", mode: "shared" }),
    acquire("s2", "\u{1f600}", { lock: "\u{1f600}", mode: "shared", maxHoldMs: 4, lockDelayMs: 30_000 }),
    acquire("p1", "ann", { lock: "permits", owner: "1", permits: 3 }),
    acquire("p2", "ann", { lock: "permits", owner: "2", permits: 3, seq: 2 ** 53 - 1 }),
    release("r1", "ann", 5, { lock: "permits", seq: 5 }),
    release("r2", "ann", 77, { lock: "permits", seq: 6 }),
    acquireImplicit("m1", "minted", { lock: "minted" })
  ],
  [1_020]
]

type Entry = readonly [time: number, note: Note, ...commands: ReadonlyArray<LockCommand>]

/**
 * The golden bytes date from when a lease ended at its deadline rather than one millisecond later. To compensate, the
 * periods that expire in these entries (`a7` and `cy`) are one millisecond shorter.
 */
const shortened = (command: LockCommand): LockCommand =>
  command._tag === "Acquire" && command.params.maxHoldMs === 20
    ? { ...command, params: { ...command.params, maxHoldMs: 19 } }
    : command

/** The wall clock moves backward once, as if it had been adjusted. */
const note = (wallMillis: number): Note => ({ wallMillis, historyMax: 100 })

const hungUp = acquireImplicit("m2", "gone", { lock: "past" })

export const entries: ReadonlyArray<Entry> = [
  ...firstEntries.map(([time, ...commands], at): Entry => [
    time,
    note(1_800_000_000_000 + at * 7),
    ...commands.map(shortened)
  ]),
  [1_030, note(1_800_000_000_500), open("bob", 9_000), acquire("h1", "bob", { lock: "past", owner: "o\u00fc" })],
  [1_040, note(1_800_000_000_400), release("h2", "bob", 8, { lock: "past" }), hungUp],
  [1_050, note(1_800_000_000_510), abandon("h3", hungUp), acquire("h4", "bob", { lock: "past", mode: "shared" })],
  [1_060, note(1_800_000_000_520), end("bob"), open("cy", 9), acquire("h5", "cy", { lock: "\u{1f600}past" })],
  [1_070, note(1_800_000_000_530), open("dee", 9_000), acquire("h6", "dee", { lock: "late", maxHoldMs: 5 })],
  [1_080, note(1_800_000_000_540)]
]

export const bytes = Buffer.from(
  [
    "48464c54020000020ff104380c2000f501a3185c521c6401010206616e6e06616e6ef1ea60f1ea10010601100868656c64026f0102100868",
    "656c64026f0103131274696d6564206f7574027705140e7065726d69747302310506050e7065726d6974734df61fffffffffffff100e7065",
    "726d69747302320601140e7065726d69747302310501010205d83dde0005d83dde00f236ee80f236ee30000207120868656c64000a110868",
    "656c6400010001020868656c64010c0103d901f101ae0b0346f10215026f046132000476fc020201020461310203e803f236ee3a04460004",
    "6135f1ea60f305265c0009020800040205d83dde00010901030501090a41f1020e000473310001030e02f174f401020e7065726d69747303",
    "0702034102060e41f1020e023204703200f61fffffffffffff0101010c6d696e7465640c6d696e746564f103e8f103a70c6d696e74656404",
    "6d3101020c6d696e746564010601030101050241f1020e00046d31000c01000664656506646565f12328f1231e000e060e7065726d697473",
    "01000706616e6e0231f1020e000005d83dde00010b0805d83dde0000f1020707051274696d6564206f757401030a05d83dde00027728f101",
    "ed14087061737403000406626f62046ffc8cffc0590000000000000a040308676f6e65001e6e0a090206626f6200140a0a0dd83dde000070",
    "006100730074010201046379000a0a0a086c6174650103000664656500000a0a1048d20e"
  ].join(""),
  "hex"
)
