// The messages with which nodes call each other's services: a short head, a value in JSON, and
// bytes in frames of their own.
// Spec: calls.md.

import { cut, fromUtf8, Reader, utf8, Writer } from '../base/bytes.ts'
import { JSON_DEPTH_MAX, type JsonSize, measureJson } from '../base/json-size.ts'
import { fromExactData, toExactData } from '../base/tagged-json.ts'
import { type Frames, fits } from '../zre/zre.ts'

/** The channel of all services. */
export const CALLS_CHANNEL = 'lyre/calls'
/** How many calls a caller may have open at one callee. */
export const OPEN_CALLS_MAX = 1_000
/** How many values of a stream a callee may send before the caller asks for more. */
export const CREDIT_VALUES = 64
/**
 * How many services a node may serve, so that a peer cannot fill the memory of others with names.
 */
export const SERVICES_MAX = 1_024
/** Names of services and methods, and codes of errors. */
export const NAME_BYTES_MAX = 255
/** How many methods a node lists, of all its services together. */
export const METHODS_MAX = 1_024
/** The longest list of services or methods as JSON, in which a byte of a name can take six. */
export const LIST_BYTES_MAX = 4_194_304
/**
 * A call up to this size does not count against the callee's memory budget. The limit on the number
 * of calls is enough.
 */
export const SMALL_CALL_BYTES = 4_096
/**
 * The flow-control window of a stream: the callee waits while this many bytes are unread.
 */
export const CREDIT_BYTES = 4_194_304
/** Longer texts of errors are cut. */
const ERROR_BYTES_MAX = 65_536
/** The limit for what a handler has thrown, as JSON. */
export const THROWN_BYTES_MAX = 65_536
/** About what a parsed value of JSON takes in memory, beyond its text. */
const VALUE_BYTES = 64
/**
 * The factor by which parsed JSON counts against memory limits, because the heap is much smaller
 * than the memory for binary data.
 */
const HEAP_WEIGHT = 4

/** What a node announces about one of its services. */
export interface CatalogEntry {
  readonly name: string
  /** Null if the node has too many to list them. */
  readonly methods: readonly string[] | null
}

/** The time limits of the calls that follow (calls.md 7). */
export interface Deadline {
  /** None of them times out before this instant on the callee's clock. */
  readonly startBy: number
  /** The whole time that each of them has. */
  readonly timeoutMs: number
}

/** A message of a caller. `value` is the array of arguments. */
export type CallerMessage =
  | {
      readonly type: 'call'
      readonly id: number
      readonly service: string
      readonly method: string
      readonly value: readonly unknown[]
      readonly isIdempotent: boolean
    }
  | { readonly type: 'cancel'; readonly id: number }
  /** Asks for the callee's time. The answer is a probe with the id 0. */
  | { readonly type: 'clock'; readonly id: 0 }
  | (Deadline & { readonly type: 'deadline'; readonly id: 0; readonly sendsReceipts?: true })
  /** The answer to an echo. */
  | { readonly type: 'receipt'; readonly id: 0 }
  | { readonly type: 'confirm'; readonly id: number; readonly startBy: number }
  | { readonly type: 'more'; readonly id: number; readonly count: number }

/** A message of a callee. `running` is the number of its calls that have not ended. */
export type CalleeMessage =
  | {
      readonly type: 'result'
      readonly id: number
      readonly running: number
      readonly value: unknown
    }
  | {
      readonly type: 'error' | 'refusal'
      readonly id: number
      readonly running: number
      readonly code: string
      readonly text: string
      /** What the handler has thrown (calls.md 5.5). */
      readonly thrown?: string | undefined
    }
  | { readonly type: 'probe'; readonly id: number; readonly sentAt: number }
  /** Asks whether all earlier messages have arrived. */
  | { readonly type: 'echo'; readonly id: 0 }
  | { readonly type: 'stream'; readonly id: number }
  | { readonly type: 'value'; readonly id: number; readonly value: unknown }
  | { readonly type: 'end'; readonly id: number; readonly running: number }
  /** It starts no more calls. `value` has the ids of this caller's calls that have started. */
  | { readonly type: 'stopping'; readonly id: 0; readonly value: readonly number[] }
  /** What it serves. `value` has the names of its services. */
  | {
      readonly type: 'services'
      readonly id: 0
      readonly running: number
      readonly value: readonly string[]
    }
  /**
   * Details about its services. `roomBytes` is the memory budget for the open calls of one caller.
   */
  | {
      readonly type: 'catalog'
      readonly id: 0
      /** On the callee's clock. Undefined if the callee takes no deadlines. */
      readonly sentAt?: number
      readonly roomBytes: number
      readonly value: readonly CatalogEntry[]
    }

/** Any message between a caller and a callee. */
export type CallMessage = CallerMessage | CalleeMessage

/** What is known of a message before its JSON is parsed. */
export interface CallHead {
  readonly type: CallMessage['type']
  readonly id: number
  readonly json: JsonSize
  /** About how much memory it takes once it is decoded. Its JSON counts four times. */
  readonly memoryBytes: number
}

/** The first byte of each type. */
const CODES = {
  call: 1,
  cancel: 2,
  more: 3,
  result: 4,
  error: 5,
  refusal: 6,
  stream: 7,
  value: 8,
  end: 9,
  services: 10,
  catalog: 12,
  deadline: 13,
  confirm: 14,
  probe: 15,
  clock: 16,
  stopping: 17,
  echo: 18,
  receipt: 19,
} as const satisfies Readonly<Record<CallMessage['type'], number>>
/** A call that may be sent again. */
const IDEMPOTENT_CALL = 11
/** The first byte of an exact value. JSON never begins with it. */
export const EXACT = 1
const NO_JSON: JsonSize = { bytes: 0, values: 0, depth: 0 }

// The annotations keep these out of the bundles of pages.
const TYPES = /* @__PURE__ */ typesByCode()
const writer = /* @__PURE__ */ new Writer()

function typesByCode(): ReadonlyMap<number, CallMessage['type']> {
  return new Map([
    ...Object.entries(CODES).map(([type, code]) => [code, type as CallMessage['type']] as const),
    [IDEMPOTENT_CALL, 'call'],
  ])
}

/** The error answer that ends a call because a right is missing (calls.md 6). */
export function forbiddenOf(
  id: number,
  running: number,
  text: string,
): CalleeMessage & { readonly type: 'error' | 'refusal' } {
  return { type: 'error', id, running, code: 'forbidden', text }
}

/** The refusal of a callee that stops (calls.md 8). */
export const STOPPING = { code: 'unserved', text: 'has refused the call during its stop' } as const

/** An encoded value: the part of a message after its head. */
export interface EncodedValue {
  /** The end of the first frame. */
  readonly text: string
  readonly frames: Frames
}

/** @throws TypeError that names what cannot be encoded. Also what getters and toJSON() throw. */
export function encodeCallValue(value: unknown): EncodedValue {
  const frames: Uint8Array[] = []
  const tree = toExactData(value, (bytes) => frames.push(bytes) - 1)
  return { text: String.fromCharCode(EXACT) + JSON.stringify(tree), frames }
}

/**
 * Decodes a value that has frames of its own. Measure foreign JSON first.
 * @throws if it is unreadable.
 */
export function decodeCallValue(content: Frames): unknown {
  return readValue(new Reader(content[0] ?? new Uint8Array(), 'calls.md 5.4'), content)
}

/**
 * What a peer would get, with bytes of its own.
 * @throws as encodeCallValue() does.
 */
export function copyCallValue(value: unknown): unknown {
  const { text, frames } = encodeCallValue(value)
  const copies = frames.map((frame) => new Uint8Array(frame))
  return decodeCallValue([utf8(text), ...copies])
}

function encodeValueOf(message: CallMessage): EncodedValue | undefined {
  switch (message.type) {
    case 'call':
    case 'result':
    case 'value':
      return encodeCallValue(message.value)
    case 'services':
    case 'stopping':
      return { text: JSON.stringify(message.value), frames: [] }
    case 'catalog': {
      const entries = message.value.map(({ name, methods }) => ({ name, isExact: true, methods }))
      return { text: JSON.stringify(entries), frames: [] }
    }
    default:
      return undefined
  }
}

/**
 * Names must have at most NAME_BYTES_MAX bytes.
 * @param encoded the value of the message, if it is encoded already.
 * @throws TypeError as encodeCallValue() does.
 */
export function encodeCallMessage(
  message: CallMessage,
  // The value is encoded first, because a toJSON() of the application may make another call, which
  // uses the shared writer.
  encoded: EncodedValue | undefined = encodeValueOf(message),
): Frames {
  const { type, id } = message
  const isAgain = type === 'call' && message.isIdempotent
  writer.clear().u8(isAgain ? IDEMPOTENT_CALL : CODES[type])
  writer.u64(type === 'catalog' ? (message.sentAt ?? 0) : id)
  if ('running' in message) writer.u32(message.running)

  switch (type) {
    case 'call':
      writer.text1(message.service).text1(message.method)
      break
    case 'catalog':
      writer.u64(message.roomBytes)
      break
    case 'deadline':
      writer.u64(message.startBy).u64(message.timeoutMs)
      if (message.sendsReceipts) writer.u8(1)
      break
    case 'confirm':
      writer.u64(message.startBy)
      break
    case 'probe':
      writer.u64(message.sentAt)
      break
    case 'more':
      writer.u32(message.count)
      break
    case 'error':
    case 'refusal':
      writer.text1(cut(message.code, NAME_BYTES_MAX))
      writer.bytes(utf8(cut(message.text, ERROR_BYTES_MAX)))
      if (message.thrown !== undefined) return [writer.finish(), utf8(message.thrown)]
  }

  if (encoded === undefined) return [writer.finish()]
  return [writer.text(encoded.text).finish(), ...encoded.frames]
}

/**
 * Measures a message without parsing its JSON.
 * @returns undefined if it is no message of this protocol.
 */
export function measureCallMessage(content: Frames): CallHead | undefined {
  return attempt(content, (reader) => {
    const type = TYPES.get(reader.u8())
    const id = reader.u64()
    if (type === undefined) return undefined
    const json = skipToValue(reader, type) ? measureValue(reader.rest(), content) : NO_JSON
    const heapBytes = json.bytes + json.values * VALUE_BYTES
    return { type, id, json, memoryBytes: bytesOf(content) - json.bytes + HEAP_WEIGHT * heapBytes }
  })
}

/** The bytes of all frames. */
export function bytesOf(frames: Frames): number {
  return frames.reduce((sum, { length }) => sum + length, 0)
}

/** @returns whether this type of message has a value. */
function skipToValue(reader: Reader, type: CallMessage['type']): boolean {
  if (type === 'call') {
    reader.skip(reader.u8())
    reader.skip(reader.u8())
  } else if (type === 'catalog') reader.skip(8)
  else if (type === 'result' || type === 'services') reader.skip(4)
  else return type === 'value' || type === 'stopping'
  return true
}

function measureValue(text: Uint8Array, [, paths]: Frames): JsonSize {
  const size = measureJson(text)
  if (paths === undefined || text[0] === EXACT) return size
  const { bytes, values, depth } = measureJson(paths)
  return {
    bytes: size.bytes + bytes,
    values: size.values + values,
    depth: Math.max(size.depth, depth),
  }
}

/**
 * Parses JSON of any size: measure a foreign message first.
 * @returns undefined if it is no message of this protocol.
 */
export function decodeCallMessage(content: Frames): CallMessage | undefined {
  return attempt(content, (reader) => read(reader, content))
}

function attempt<Result>([head]: Frames, act: (reader: Reader) => Result): Result | undefined {
  if (head === undefined) return undefined
  try {
    return act(new Reader(head, 'calls.md 1.1'))
  } catch {
    return undefined
  }
}

/** @throws WireError or SyntaxError or TypeError if it is unreadable. */
function read(reader: Reader, content: Frames): CallMessage | undefined {
  const code = reader.u8()
  const type = TYPES.get(code)
  const id = reader.u64()

  switch (type) {
    case 'call': {
      const service = reader.text1()
      const method = reader.text1()
      const value = readValue(reader, content)
      if (!Array.isArray(value)) return undefined
      const isIdempotent = code === IDEMPOTENT_CALL
      return { type, id, service, method, value, isIdempotent }
    }

    case 'cancel':
    case 'stream':
      return { type, id }
    case 'clock':
    case 'echo':
    case 'receipt':
      return { type, id: 0 }
    case 'deadline': {
      // A spread would give each deadline its own shape, so V8 would compile the callee again.
      const startBy = reader.u64()
      const timeoutMs = reader.u64()
      if (reader.rest().length === 0) return { type, id: 0, startBy, timeoutMs }
      return { type, id: 0, startBy, timeoutMs, sendsReceipts: true }
    }
    case 'confirm':
      return { type, id, startBy: reader.u64() }
    case 'probe':
      return { type, id, sentAt: reader.u64() }
    case 'more':
      return { type, id, count: reader.u32() }

    case 'value':
      return { type, id, value: readValue(reader, content) }
    case 'result':
      return { type, id, running: reader.u32(), value: readValue(reader, content) }
    case 'end':
      return { type, id, running: reader.u32() }

    case 'stopping': {
      const value = readValue(reader, content)
      const isIdList = Array.isArray(value) && value.every(Number.isSafeInteger)
      return isIdList ? { type, id: 0, value } : undefined
    }
    case 'services': {
      const running = reader.u32()
      const value = readValue(reader, content)
      return isNameList(value, SERVICES_MAX) ? { type, id: 0, running, value } : undefined
    }
    case 'catalog': {
      const roomBytes = reader.u64()
      const value = catalogOf(readValue(reader, content))
      return value && { type, id: 0, roomBytes, value, ...(id > 0 && { sentAt: id }) }
    }

    case 'error':
    case 'refusal':
      return {
        type,
        id,
        running: reader.u32(),
        code: reader.text1(),
        text: fromUtf8(reader.rest().subarray(0, ERROR_BYTES_MAX)),
        ...thrownIn(content),
      }
    default:
      return undefined
  }
}

function thrownIn([, frame]: Frames): { readonly thrown: string } | undefined {
  if (frame === undefined || frame.length > THROWN_BYTES_MAX) return undefined
  return measureJson(frame).depth > JSON_DEPTH_MAX ? undefined : { thrown: fromUtf8(frame) }
}

function isNameList(value: unknown, countMax: number): value is readonly string[] {
  if (!Array.isArray(value) || value.length > countMax) return false
  return value.every((name) => typeof name === 'string' && fits(name, NAME_BYTES_MAX))
}

/**
 * Copies the known fields, so that nothing else of the message stays in memory.
 * @throws TypeError if it is no list of objects.
 */
function catalogOf(value: unknown): CatalogEntry[] | undefined {
  const entries = (value as readonly CatalogEntry[]).map(({ name, methods }) => ({
    name,
    methods: Array.isArray(methods) ? methods : null,
  }))
  const names = entries.map(({ name }) => name)
  const methods = entries.flatMap(({ methods }) => methods ?? [])
  return isNameList(names, SERVICES_MAX) && isNameList(methods, METHODS_MAX) ? entries : undefined
}

function readValue(reader: Reader, [, ...frames]: Frames): unknown {
  if (reader.left === 0) return undefined
  const text = reader.rest()
  if (text[0] === EXACT) {
    const tree: unknown = JSON.parse(fromUtf8(text.subarray(1)))
    return fromExactData(tree, inOrder(frames))
  }
  // The value itself may be bytes, so it is wrapped in an array that a path can point into.
  const place: readonly unknown[] = [JSON.parse(fromUtf8(text))]
  const [paths, ...parts] = frames
  if (paths !== undefined) putBytes(place, JSON.parse(fromUtf8(paths)), parts)
  return place[0]
}

/**
 * Returns a lookup that yields each frame once and in order, so that a short message cannot request
 * many copies of a frame.
 */
function inOrder(frames: Frames): (index: unknown) => Uint8Array {
  let count = 0
  return (index) => {
    const frame = frames[count]
    if (frame === undefined || index !== count++) throw new TypeError('a wrong frame')
    return frame
  }
}

/**
 * Inserts each binary part at its path.
 * @throws TypeError unless the path consists of own properties, which keeps it off prototypes.
 */
function putBytes(root: readonly unknown[], paths: unknown, parts: readonly Uint8Array[]): void {
  if (!Array.isArray(paths) || paths.length !== parts.length) throw new TypeError('wrong paths')
  for (const [index, path] of paths.entries()) {
    let place = root as unknown as Record<string, unknown>
    const keys = ['0', ...(path as readonly string[])]
    for (const key of keys.slice(0, -1)) place = ownValue(place, key) as Record<string, unknown>
    const last = keys.at(-1) as string
    if (ownValue(place, last) !== null) throw new TypeError('a path leads to a value')
    place[last] = parts[index]
  }
}

function ownValue(place: unknown, key: string): unknown {
  if (typeof place !== 'object' || place === null || !Object.hasOwn(place, key)) {
    throw new TypeError('a path leads nowhere')
  }
  return (place as Record<string, unknown>)[key]
}
