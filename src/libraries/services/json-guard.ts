// Keeps the JSON of calls within `limits.jsonBytesMax`: foreign JSON before it is parsed, and our
// own before it is sent.

import { JSON_DEPTH_MAX, type JsonSize, jsonExcess } from '../../../protocol/base/json-size.ts'
import {
  bytesOf,
  type CallHead,
  decodeCallMessage,
  LIST_BYTES_MAX,
  measureCallMessage,
} from '../../../protocol/services/calls.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import { UsageError } from '../kit.ts'
import { CallError } from './errors.ts'

const HEAVY_VALUES = 1_024

/** A value of a stream that has arrived and is not parsed. */
export interface UnreadValue {
  readonly bytes: number
  /** Whether the value will use much more memory once it is parsed. */
  readonly isHeavy: boolean
  /** @throws CallError if it exceeds a limit or is unreadable. */
  read(): unknown
}

/**
 * Describes the limit that the JSON exceeds, and how to raise it. Undefined if it fits.
 * @param who the node that has this limit.
 */
export function excessOf(json: JsonSize, bytesMax: number, who: string): string | undefined {
  const excess = jsonExcess(json, bytesMax)
  if (excess === undefined || json.depth > JSON_DEPTH_MAX) return excess
  return `${excess}; pass large data as a Uint8Array, or raise limits.jsonBytesMax of ${who}`
}

/** Enforces one node's `limits.jsonBytesMax` on call messages. */
export class JsonGuard {
  readonly #bytesMax: number
  readonly #name: string

  /** @param name of the node. */
  constructor(bytesMax: number, name: string) {
    this.#bytesMax = bytesMax
    this.#name = name
  }

  /** Why a message must not be parsed. Undefined if it may. */
  problemOf({ type, json }: CallHead): string | undefined {
    const isList = type === 'services' || type === 'catalog'
    const excess = excessOf(json, isList ? LIST_BYTES_MAX : this.#bytesMax, this.#name)
    return excess && `${type === 'call' ? 'the arguments have' : 'the result has'} ${excess}`
  }

  /** @throws UsageError if a message of this node exceeds the limit. */
  check(content: Frames): void {
    // Skip the check for short messages: they cannot be nested too deeply, and the receiver
    // measures them anyway.
    if (bytesOf(content) <= JSON_DEPTH_MAX) return
    const problem = this.problemOf(measureCallMessage(content) as CallHead)
    if (problem !== undefined) throw new UsageError(problem)
  }

  /** Wraps a received stream value, so that it is parsed only when it is read. */
  keep(content: Frames, head: CallHead): UnreadValue {
    const read = (): unknown => {
      const problem = this.problemOf(head)
      const message = problem === undefined ? decodeCallMessage(content) : undefined
      if (message?.type === 'value') return message.value
      throw new CallError('result', problem ?? 'a value of the stream is unreadable')
    }
    return { bytes: bytesOf(content), isHeavy: head.json.values > HEAVY_VALUES, read }
  }
}
