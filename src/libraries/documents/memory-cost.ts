// Estimates the heap that a message of a peer takes once Yjs or Automerge has parsed it. Both trust
// their input: six bytes make Yjs allocate an array of 256 MB. So each message is walked first, in
// linear time and without creating its objects.
//
// Binary data costs nothing here, because it is not on the heap.

import { JSON_DEPTH_MAX, measureJson } from '../../../protocol/base/json-size.ts'

/**
 * The approximate heap bytes of each kind of item, in Node.js 20. A key is expensive because it can
 * create a hidden class.
 */
const COSTS = { value: 64, key: 128, item: 256, type: 768, document: 4_096, client: 1_024 } as const

/** A parsed message may use this many times `limits.jsonBytesMax` of heap. */
export const COST_PER_JSON_BYTE = 8

/** The kinds of the structs in an update of Yjs. */
const STRUCTS = {
  collected: 0,
  deleted: 1,
  json: 2,
  binary: 3,
  text: 4,
  embed: 5,
  format: 6,
  type: 7,
  any: 8,
  document: 9,
  skipped: 10,
} as const
const HAS_ORIGIN = 0x80
const HAS_RIGHT_ORIGIN = 0x40
const HAS_KEY = 0x20
const KIND_BITS = 0x1f
/** XmlElement and XmlHook have a name. */
const NAMED_TYPES = [3, 5]
const TYPE_MAX = 6

/** The tags of values in the encoding of lib0. */
const TAGS = { binary: 116, array: 117, object: 118, text: 119, integer: 125 } as const
/**
 * The payload size in bytes for each fixed-size lib0 tag: booleans, numbers, null and undefined.
 */
const FIXED_BYTES: Readonly<Record<number, number>> = {
  120: 0,
  121: 0,
  122: 8,
  123: 8,
  124: 4,
  126: 0,
  127: 0,
}

class MalformedError extends Error {}

/**
 * Reads a message, and adds up its cost. Its methods throw MalformedError if the message ends too
 * early.
 */
class Walk {
  cost = 0
  readonly #bytes: Uint8Array
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  byte(): number {
    this.skip(1)
    return this.#bytes[this.#at - 1] as number
  }

  skip(count: number): void {
    this.#at += count
    check(this.#at <= this.#bytes.length)
  }

  /** An integer with seven bits in each byte. */
  integer(): number {
    let value = 0
    for (let factor = 1; ; factor *= 0x80) {
      const byte = this.byte()
      value += (byte & 0x7f) * factor
      check(Number.isSafeInteger(value))
      if (byte < 0x80) return value
    }
  }

  /**
   * The length of a struct or a deletion. Yjs fails on an empty one after it has changed the
   * document.
   */
  length(): number {
    const length = this.integer()
    check(length > 0)
    return length
  }

  /**
   * Skips a string and adds its cost.
   * @returns the offset of its first byte.
   */
  text(bytes = this.integer()): number {
    const at = this.#at
    this.skip(bytes)
    // One character beyond Latin-1 makes all characters of a string take two bytes.
    this.cost += 2 * bytes
    return at
  }

  key(): void {
    this.text()
    this.cost += COSTS.key
  }

  json(): void {
    const { values, depth } = measureJson(this.#bytes.subarray(this.text(), this.#at))
    this.cost += depth > JSON_DEPTH_MAX ? Number.POSITIVE_INFINITY : (1 + values) * COSTS.value
  }

  /** Reads a string and returns its hash. */
  textHash(): number {
    let hash = 0
    for (let at = this.text(); at < this.#at; at++) {
      hash = (hash * 257 + (this.#bytes[at] as number)) % 35_184_372_088_777
    }
    return hash
  }

  /**
   * Counts a value at this depth.
   * @throws RangeError if it is too deep.
   */
  enter(depth: number): void {
    if (depth > JSON_DEPTH_MAX) throw new RangeError('too deep')
    this.cost += COSTS.value
  }
}

function check(isRight: boolean): void {
  if (!isRight) throw new MalformedError()
}

/** @returns undefined if the message is malformed, Infinity if it is nested too deeply. */
function costOf(message: Uint8Array, read: (walk: Walk) => void): number | undefined {
  const walk = new Walk(message)
  try {
    read(walk)
    return walk.cost
  } catch (error) {
    if (error instanceof MalformedError) return undefined
    if (error instanceof RangeError) return Number.POSITIVE_INFINITY
    throw error
  }
}

/** The estimated heap bytes of a parsed Yjs update. Undefined if it is malformed. */
export function costOfUpdate(update: Uint8Array): number | undefined {
  return costOf(update, (walk) => {
    const roots = new Set<number>()
    for (let clients = walk.integer(); clients > 0; clients--) {
      let structs = walk.integer()
      skipId(walk)
      walk.cost += COSTS.client
      for (; structs > 0; structs--) readStruct(walk, roots)
    }
    for (let clients = walk.integer(); clients > 0; clients--) {
      walk.integer()
      walk.cost += COSTS.item
      for (let deletions = walk.integer(); deletions > 0; deletions--) {
        walk.integer()
        walk.length()
        walk.cost += COSTS.value
      }
    }
  })
}

function skipId(walk: Walk): void {
  walk.integer()
  walk.integer()
}

/**
 * How many names of top-level types are remembered, so that each is charged only once. Further
 * names are charged at each use.
 */
const ROOTS_MAX = 65_536

function readStruct(walk: Walk, roots: Set<number>): void {
  const info = walk.byte()
  const kind = info & KIND_BITS
  walk.cost += COSTS.item
  if (kind === STRUCTS.collected || kind === STRUCTS.skipped) {
    walk.length()
    return
  }
  if (info & HAS_ORIGIN) skipId(walk)
  if (info & HAS_RIGHT_ORIGIN) skipId(walk)
  if (!(info & (HAS_ORIGIN | HAS_RIGHT_ORIGIN))) {
    if (walk.integer() === 1) {
      const root = walk.textHash()
      if (!roots.has(root)) walk.cost += COSTS.type
      if (roots.size < ROOTS_MAX) roots.add(root)
    } else skipId(walk)
    if (info & HAS_KEY) walk.key()
  }
  readContent(walk, kind)
}

function readContent(walk: Walk, kind: number): void {
  switch (kind) {
    case STRUCTS.deleted:
      walk.length()
      break
    case STRUCTS.json:
      for (let count = walk.length(); count > 0; count--) walk.json()
      break
    case STRUCTS.binary:
      walk.skip(walk.integer())
      break
    case STRUCTS.text:
      walk.text(walk.length())
      break
    case STRUCTS.embed:
      walk.json()
      break
    case STRUCTS.format:
      walk.text()
      walk.json()
      break

    case STRUCTS.type: {
      const type = walk.integer()
      check(type <= TYPE_MAX)
      if (NAMED_TYPES.includes(type)) walk.text()
      walk.cost += COSTS.type
      break
    }

    case STRUCTS.any:
      for (let count = walk.length(); count > 0; count--) readAny(walk, 0)
      break
    case STRUCTS.document:
      walk.text()
      readAny(walk, 0)
      walk.cost += COSTS.document
      break
    default:
      check(false)
  }
}

function readAny(walk: Walk, depth: number): void {
  walk.enter(depth)
  const tag = walk.byte()
  if (tag === TAGS.array || tag === TAGS.object) {
    for (let count = walk.integer(); count > 0; count--) {
      if (tag === TAGS.object) walk.key()
      readAny(walk, depth + 1)
    }
  } else if (tag === TAGS.text) walk.text()
  else if (tag === TAGS.integer) while (walk.byte() >= 0x80);
  else if (tag === TAGS.binary) {
    walk.skip(walk.integer())
    walk.cost += COSTS.value
  } else walk.skip(FIXED_BYTES[tag] ?? Number.POSITIVE_INFINITY)
}

/** The estimated heap bytes of a parsed Yjs state vector. Undefined if it is malformed. */
export function costOfStateVector(stateVector: Uint8Array): number | undefined {
  return costOf(stateVector, (walk) => {
    for (let clients = walk.integer(); clients > 0; clients--) {
      skipId(walk)
      walk.cost += COSTS.item
    }
  })
}

/**
 * The estimated heap bytes of a parsed Yjs awareness update. Undefined if it is malformed.
 * @param each is called with the cost of each client's state, until the sum exceeds `costMax`.
 */
export function costOfAwareness(
  update: Uint8Array,
  costMax: number,
  each: (client: number, cost: number) => void,
): number | undefined {
  return costOf(update, (walk) => {
    for (let clients = walk.integer(); clients > 0 && walk.cost <= costMax; clients--) {
      const before = walk.cost
      const client = walk.integer()
      walk.integer()
      walk.json()
      walk.cost += COSTS.client
      each(client, walk.cost - before)
    }
  })
}

/** The major types of CBOR (RFC 8949, 3.1). */
const MAJORS = { binary: 2, text: 3, array: 4, map: 5, tag: 6 } as const
const ONE_BYTE = 24
const EIGHT_BYTES = 27

/**
 * The estimated heap cost of a parsed CBOR value. Undefined if it is malformed or has indefinite
 * lengths, which Automerge never writes.
 */
export function costOfCbor(cbor: Uint8Array): number | undefined {
  return costOf(cbor, (walk) => readCbor(walk, 0))
}

function readCbor(walk: Walk, depth: number): void {
  walk.enter(depth)
  const first = walk.byte()
  const major = first >> 5
  let argument = first & 0x1f
  check(argument <= EIGHT_BYTES)
  if (argument >= ONE_BYTE) {
    let bytes = 2 ** (argument - ONE_BYTE)
    for (argument = 0; bytes > 0; bytes--) argument = argument * 0x100 + walk.byte()
  }
  if (major === MAJORS.binary) {
    walk.skip(argument)
    walk.cost += COSTS.value
  } else if (major === MAJORS.text) walk.text(argument)
  else if (major === MAJORS.tag) readCbor(walk, depth + 1)
  else if (major === MAJORS.array || major === MAJORS.map) {
    const items = major === MAJORS.map ? 2 * argument : argument
    if (major === MAJORS.map) walk.cost += argument * COSTS.value
    for (let index = 0; index < items; index++) readCbor(walk, depth + 1)
  }
}
