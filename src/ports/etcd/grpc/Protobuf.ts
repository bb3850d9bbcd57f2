/**
 * A Protocol Buffers codec, driven by a table of field names, numbers and types. As in proto3, an absent field has the
 * zero value of its type, zero values are not written, and unknown fields are skipped.
 */

/** Thrown when bytes cannot be decoded as a Protocol Buffers message. */
export class MalformedMessage extends Error {
  override readonly name = "MalformedMessage"
}

const [varint, fixed64, delimited, fixed32] = [0, 1, 2, 5]

class Reader {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  /** Reads a varint as a JavaScript number, which is exact up to 2^53. */
  number(): number {
    const first = this.#bytes[this.#at]
    if (first === undefined || first >= 0x80) return Number(this.int64())
    this.#at += 1
    return first
  }

  int64(): bigint {
    let value = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#bytes[this.#at++]
      if (byte === undefined) break
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return BigInt.asIntN(64, value)
    }
    throw new MalformedMessage("a number is not terminated")
  }

  delimited(): Buffer {
    return this.#take(this.number())
  }

  skip(wireType: number): void {
    if (wireType === varint) this.int64()
    else if (wireType === delimited) this.delimited()
    else if (wireType === fixed64) this.#take(8)
    else if (wireType === fixed32) this.#take(4)
    else throw new MalformedMessage(`wire type ${wireType} is not supported`)
  }

  #take(length: number): Buffer {
    const start = this.#at
    if (length < 0 || start + length > this.#bytes.length) throw new MalformedMessage("a field exceeds its message")
    this.#at += length
    return this.#bytes.subarray(start, this.#at)
  }
}

class Writer {
  #bytes = Buffer.allocUnsafe(128)
  #length = 0

  get written(): Buffer {
    return this.#bytes.subarray(0, this.#length)
  }

  number(value: number): void {
    if (value < 0 || value > 0x7fff_ffff) return this.int64(BigInt(value))
    this.#reserve(5)
    let rest = value
    for (; rest > 0x7f; rest >>>= 7) this.#bytes[this.#length++] = rest & 0x7f | 0x80
    this.#bytes[this.#length++] = rest
  }

  int64(value: bigint): void {
    this.#reserve(10)
    // Each operation on a bigint allocates, so the loop shifts two halves of 32 bits.
    let [low, high] = [Number(BigInt.asUintN(32, value)), Number(BigInt.asUintN(32, value >> 32n))]
    for (; high > 0 || low > 0x7f; low = (low >>> 7 | high << 25) >>> 0, high >>>= 7) {
      this.#bytes[this.#length++] = low & 0x7f | 0x80
    }
    this.#bytes[this.#length++] = low
  }

  delimited(bytes: Uint8Array): void {
    this.number(bytes.length)
    this.raw(bytes)
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.#length)
    this.#length += bytes.length
  }

  /** Writes a message in place, and then moves it if its length needs more than one byte. */
  nested<In>(type: Nestable<unknown, In>, value: In): void {
    this.number(0)
    const start = this.#length
    type.write(this, value)
    const length = this.#length - start
    const shift = Math.floor((31 - Math.clz32(length | 1)) / 7)
    // `number` reserves five bytes, and must not grow the buffer while the message lies beyond `#length`.
    this.#reserve(shift + 5)
    if (shift > 0) this.#bytes.copyWithin(start + shift, start, this.#length)
    this.#length = start - 1
    this.number(length)
    this.#length += length
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return
    const bytes = Buffer.allocUnsafe(Math.max(2 * this.#bytes.length, this.#length + count))
    this.#bytes.copy(bytes, 0, 0, this.#length)
    this.#bytes = bytes
  }
}

/** The codec for one message field. `Out` is the type that decoding returns, and `In` is the type to encode. */
interface Field<Out, In = Out> {
  readonly number: number
  /** The wire types accepted when decoding. Encoding uses the first. */
  readonly wireTypes: ReadonlyArray<number>
  readonly zero: Out
  readonly isOneof?: true
  isZero(value: In): boolean
  read(reader: Reader, wireType: number, before: Out): Out
  write(writer: Writer, value: In): void
}

type Fields = Readonly<Record<string, Field<unknown, never>>>

type OutOf<F extends Fields> = { readonly [Name in keyof F]: F[Name]["zero"] }
type InOf<F extends Fields> = { readonly [Name in keyof F]?: Parameters<F[Name]["isZero"]>[0] | undefined }

export interface Message<Out, In> {
  /** Decodes a message. Throws `MalformedMessage` if the bytes are invalid. */
  readonly decode: (bytes: Buffer) => Out
  readonly encode: (value: In) => Buffer
}

export type Decoded<M> = M extends Message<infer Out, infer _> ? Out : never
export type Encodable<M> = M extends Message<infer _, infer In> ? In : never

/** A message that can be a field of another one. */
interface Nestable<Out, In> extends Pick<Message<Out, In>, "decode"> {
  readonly write: (writer: Writer, value: In) => void
}

export interface MessageType<Out, In> extends Message<Out, In>, Nestable<Out, In> {
  /** The protobuf field numbers, by field name. */
  readonly numbers: Readonly<Record<string, number>>
  /** Builds a complete message from a partial one, filling in zero values as decoding would. */
  readonly make: (value: In) => Out
}

export const message = <F extends Fields>(table: F): MessageType<OutOf<F>, InOf<F>> => {
  const fields = Object.entries(table)
  const byNumber = new Map(fields.map(([name, field]) => [field.number, { name, field }]))
  const zerosOf = (some: typeof fields) => Object.fromEntries(some.map(([name, { zero }]) => [name, zero]))
  const [zeros, oneofZeros] = [zerosOf(fields), zerosOf(fields.filter(([, { isOneof }]) => isOneof))]
  const decode = (bytes: Buffer): OutOf<F> => {
    const reader = new Reader(bytes)
    const decoded: Record<string, unknown> = { ...zeros }
    while (!reader.isAtEnd) {
      const tag = reader.number()
      if (tag < 8 || tag > 0xffff_ffff) throw new MalformedMessage("a field number is out of range")
      const [known, wireType] = [byNumber.get(tag >>> 3), tag & 7]
      if (known === undefined) {
        reader.skip(wireType)
        continue
      }
      const { field, name } = known
      if (!field.wireTypes.includes(wireType)) throw new MalformedMessage(`the field ${name} has the wrong wire type`)
      if (field.isOneof) Object.assign(decoded, oneofZeros)
      decoded[name] = field.read(reader, wireType, decoded[name])
    }
    return decoded as OutOf<F>
  }
  const write = (writer: Writer, values: InOf<F>): void => {
    for (const [name, field] of fields) {
      const value = values[name] as never
      if (value === undefined || field.isZero(value)) continue
      writer.number(field.number << 3 | field.wireTypes[0]!)
      field.write(writer, value)
    }
  }
  const encode = (values: InOf<F>): Buffer => {
    const writer = new Writer()
    write(writer, values)
    return writer.written
  }
  const numbers = Object.fromEntries(fields.map(([name, { number }]) => [name, number]))
  return { decode, encode, write, numbers, make: (value) => decode(encode(value)) }
}

/** Marks a field as part of the message's `oneof` group. Only the group's last field on the wire keeps its value. */
export const oneof = <Out, In>(field: Field<Out, In>): Field<Out, In> => ({ ...field, isOneof: true })

/** An integer field decoded as a JavaScript number, for counts, durations and enums. */
export const int = (number: number): Field<number> => ({
  number,
  wireTypes: [varint],
  zero: 0,
  isZero: (value) => value === 0,
  read: (reader) => reader.number(),
  write: (writer, value) => writer.number(value)
})

/** An integer field decoded as a bigint, for IDs and revisions, which need all 64 bits. */
export const int64 = (number: number): Field<bigint> => ({
  number,
  wireTypes: [varint],
  zero: 0n,
  isZero: (value) => value === 0n,
  read: (reader) => reader.int64(),
  write: (writer, value) => writer.int64(value)
})

export const bool = (number: number): Field<boolean> => ({
  number,
  wireTypes: [varint],
  zero: false,
  isZero: (value) => !value,
  read: (reader) => reader.number() !== 0,
  write: (writer) => writer.number(1)
})

const noBytes = Buffer.alloc(0)

export const bytes = (number: number): Field<Buffer> => ({
  number,
  wireTypes: [delimited],
  zero: noBytes,
  isZero: (value) => value.length === 0,
  read: (reader) => reader.delimited(),
  write: (writer, value) => writer.delimited(value)
})

export const string = (number: number): Field<string> => ({
  number,
  wireTypes: [delimited],
  zero: "",
  isZero: (value) => value === "",
  read: (reader) => reader.delimited().toString(),
  write: (writer, value) => writer.delimited(Buffer.from(value))
})

export const nested = <Out, In>(number: number, type: Nestable<Out, In>): Field<Out | undefined, In> => ({
  number,
  wireTypes: [delimited],
  zero: undefined,
  isZero: () => false,
  read: (reader) => type.decode(reader.delimited()),
  write: (writer, value) => writer.nested(type, value)
})

/** Returns an array that is safe to append to. The empty default array is shared between messages, so it is copied. */
const extensible = <A>(values: ReadonlyArray<A>): Array<A> => values.length === 0 ? [] : values as Array<A>

export const repeated = <Out, In>(
  number: number,
  type: Nestable<Out, In>
): Field<ReadonlyArray<Out>, ReadonlyArray<In>> => ({
  number,
  wireTypes: [delimited],
  zero: [],
  isZero: (values) => values.length === 0,
  read: (reader, _, before) => {
    const values = extensible(before)
    values.push(type.decode(reader.delimited()))
    return values
  },
  write: (writer, values) =>
    values.forEach((value, at) => {
      if (at > 0) writer.number(number << 3 | delimited)
      writer.nested(type, value)
    })
})

export const repeatedBytes = (number: number): Field<ReadonlyArray<Buffer>> =>
  repeated<Buffer, Buffer>(number, { decode: (value) => value, write: (writer, value) => writer.raw(value) })

/** A repeated integer field. It is encoded in packed form, and decoded from both the packed and unpacked forms. */
export const repeatedInt = (number: number): Field<ReadonlyArray<number>> => ({
  number,
  wireTypes: [delimited, varint],
  zero: [],
  isZero: (values) => values.length === 0,
  read: (reader, wireType, before) => {
    const values = extensible(before)
    if (wireType === varint) values.push(reader.number())
    else for (const packed = new Reader(reader.delimited()); !packed.isAtEnd;) values.push(packed.number())
    return values
  },
  write: (writer, values) => {
    const packed = new Writer()
    for (const value of values) packed.number(value)
    writer.delimited(packed.written)
  }
})
