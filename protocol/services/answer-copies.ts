// Copies what a handler returns or yields, because its author cannot know when that is sent.
// Spec: calls.md 3.14 and 3.15.

import type { Uuid } from '../base/bytes.ts'
import { Queue } from '../base/queue.ts'
import type { Frames } from '../zre/zre.ts'
import { bytesOf, type EncodedValue } from './calls.ts'

/** Copies the binary parts of a message. Its first frame is Lyre's own. */
export function withCopiedBytes(content: Frames): Frames {
  return content.length === 1 ? content : content.map((frame, at) => (at > 0 ? copy(frame) : frame))
}

interface CallOfMethod {
  readonly uuid: Uuid
  readonly service: string
  readonly method: string
}

/** The calls of one caller to one method. */
interface Lane<Call> {
  resultCount: number
  /** Those that have not started. */
  readonly waiting: Queue<Call>
}

/**
 * The results that wait for slow callers. Beyond their limit, the calls wait that would add to
 * them.
 */
export class HeldResults<Call extends CallOfMethod> {
  readonly #results = new Map<Call, EncodedValue>()
  readonly #lanes = new Map<string, Lane<Call>>()
  #freeBytes: number
  /** Calls that have started together often return the same picture. They then share its copy. */
  #latest: EncodedValue | undefined

  constructor(bytesMax: number) {
    this.#freeBytes = bytesMax
  }

  /** Whether resume() has a call. */
  get isReady(): boolean {
    return this.#readyLane() !== undefined
  }

  hold(call: Call, given: EncodedValue): void {
    const latest = this.#latest
    const isRepeat = latest !== undefined && isSame(latest, given)
    const value = isRepeat ? latest : { text: given.text, frames: given.frames.map(copy) }
    this.#latest = value
    this.#results.set(call, value)
    this.#freeBytes -= this.bytesOf(call)

    const lane = this.#lanes.get(keyOf(call)) ?? { resultCount: 0, waiting: new Queue<Call>() }
    lane.resultCount++
    this.#lanes.set(keyOf(call), lane)
  }

  get(call: Call): EncodedValue | undefined {
    return this.#results.get(call)
  }

  /** The size of a result. 0 if the call has none. */
  bytesOf(call: Call): number {
    const value = this.#results.get(call)
    return value === undefined ? 0 : value.text.length + bytesOf(value.frames)
  }

  delete(call: Call): void {
    this.#freeBytes += this.bytesOf(call)
    this.#results.delete(call)
    if (this.#results.size === 0) this.#latest = undefined
    ;(this.#lanes.get(keyOf(call)) as Lane<Call>).resultCount--
    this.#forgetIfEmpty(call)
  }

  /** @returns whether a call has to wait before it starts. resume() then returns it later. */
  delay(call: Call): boolean {
    const lane = this.#lanes.size === 0 ? undefined : this.#lanes.get(keyOf(call))
    if (lane === undefined || (lane.waiting.length === 0 && this.#hasRoom(lane))) return false
    lane.waiting.push(call)
    return true
  }

  /** The next delayed call that may start. */
  resume(): Call | undefined {
    const call = this.#readyLane()?.waiting.shift()
    if (call !== undefined) this.#forgetIfEmpty(call)
    return call
  }

  #readyLane(): Lane<Call> | undefined {
    if (this.#lanes.size === 0) return undefined
    return [...this.#lanes.values()].find((lane) => lane.waiting.length > 0 && this.#hasRoom(lane))
  }

  #hasRoom({ resultCount }: Lane<Call>): boolean {
    return this.#freeBytes > 0 || resultCount === 0
  }

  #forgetIfEmpty(call: Call): void {
    const { resultCount, waiting } = this.#lanes.get(keyOf(call)) as Lane<Call>
    if (resultCount + waiting.length === 0) this.#lanes.delete(keyOf(call))
  }
}

function keyOf({ uuid, service, method }: CallOfMethod): string {
  return JSON.stringify([uuid, service, method])
}

function isSame(one: EncodedValue, other: EncodedValue): boolean {
  return (
    one.text === other.text &&
    one.frames.length === other.frames.length &&
    one.frames.every((frame, at) => hasSameBytes(frame, other.frames[at] as Uint8Array))
  )
}

function hasSameBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false
  for (let index = 0; index < one.length; index++) if (one[index] !== other[index]) return false
  return true
}

/** The slice() of a Buffer would be a view. */
function copy(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes)
}
