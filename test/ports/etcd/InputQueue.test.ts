/** Tests how the frames of urgent HTTP/2 streams overtake a backlog. */
import { assert, it } from "@effect/vitest"
import { InputQueue } from "../../../src/ports/etcd/grpc/InputQueue.ts"
import { Rng } from "../../../src/sim/Rng.ts"

const preface = Buffer.alloc(24, "p")
const urgentId = 1

const frame = (type: number, flags: number, streamId: number, payload: string): Buffer =>
  Buffer.from([0, payload.length >> 8, payload.length & 255, type, flags, 0, 0, 0, streamId, ...Buffer.from(payload)])

/** A header block in two frames, and a message. */
const call = (length: number) => [frame(1, 0, 3, "h"), frame(9, 4, 3, "c"), frame(0, 1, 3, "d".repeat(length))]

const framesIn = (slices: ReadonlyArray<Uint8Array>): ReadonlyArray<Buffer> => {
  const frames: Array<Buffer> = []
  for (let rest = Buffer.concat(slices).subarray(preface.length); rest.length > 0;) {
    frames.push(rest.subarray(0, 9 + rest.readUIntBE(0, 3)))
    rest = rest.subarray(frames.at(-1)!.length)
  }
  return frames
}

const isUrgent = (bytes: Buffer) => bytes[8] === urgentId

it.each([["open", 3], ["closed", 300]])("a renewal on a stream that is %s follows %d frames", (state, position) => {
  const queue = new InputQueue()
  const close = queue.prioritize(urgentId)
  if (state === "closed") close()
  queue.add(Buffer.concat([preface, ...Array.from({ length: 100 }, () => call(600)).flat()]))
  const slices = [queue.take()]
  queue.add(frame(0, 0, urgentId, "renew"))
  while (!queue.isEmpty) slices.push(queue.take())
  assert.strictEqual(framesIn(slices).findIndex(isUrgent), position)
})

it("a renewal directly follows an earlier one that could not overtake because it arrived in two parts", () => {
  const queue = new InputQueue()
  const [backlog, renewal] = [Buffer.concat(call(600)), frame(0, 0, urgentId, "renew")]
  queue.prioritize(urgentId)
  for (const chunk of [preface, backlog, renewal.subarray(0, 3), renewal.subarray(3), backlog, renewal]) {
    queue.add(chunk)
  }
  const slices: Array<Uint8Array> = []
  while (!queue.isEmpty) slices.push(queue.take())
  assert.deepStrictEqual(framesIn(slices).flatMap((one, at) => isUrgent(one) ? [at] : []), [3, 4])
})

it("however the input is split, frames and header blocks stay whole, and each stream keeps its order", () => {
  let reordered = 0
  for (let seed = 1; seed <= 200; seed++) {
    const rng = new Rng(seed)
    const renewal = (at: number) => frame(0, 0, urgentId, `${at}`.padEnd(rng.pick([2, 2, 2, 700])))
    const sent = Array.from({ length: 20 }, (_, at) => [...call(rng.pick([0, 50, 900])), renewal(at)]).flat()
    const [input, queue, urgentFrom] = [Buffer.concat([preface, ...sent]), new InputQueue(), rng.pick([0, 500, 3_000])]
    const slices: Array<Uint8Array> = []
    for (let at = 0; at < input.length || !queue.isEmpty;) {
      if (at >= urgentFrom && !queue.hasUrgentStreams) queue.prioritize(urgentId)
      queue.add(input.subarray(at, at += rng.pick([0, 1, 7, 100, 1_500])))
      for (let left = rng.pick([0, 1, 5]); left > 0 && !queue.isEmpty; left--) slices.push(queue.take())
    }
    const received = framesIn(slices)
    const byStream = (frames: ReadonlyArray<Buffer>) => Buffer.concat(frames.toSorted((a, b) => a[8]! - b[8]!))
    assert.isTrue(byStream(received).equals(byStream(sent)), `seed ${seed}`)
    assert.isFalse(received.some((one, at) => isUrgent(one) && received[at - 1]?.[3] === 1), `seed ${seed}`)
    if (!Buffer.concat(slices).equals(input)) reordered += 1
  }
  assert.isAbove(reordered, 100)
})
