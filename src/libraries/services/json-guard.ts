// Keeps the JSON of calls within `limits.jsonBytesMax`: foreign JSON before it is parsed, and our own before it is sent.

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
  /** Whether it takes much more memory once it is parsed. */
  readonly isHeavy: boolean
  /** @throws CallError if it exceeds a limit or is unreadable. */
  read(): unknown
}

/** The limit that JSON exceeds, and how to raise it. Undefined if there is none. @param who the node whose limit it is. */
export function excessOf(json: JsonSize, bytesMax: number, who: string): string | undefined {
  const excess = jsonExcess(json, bytesMax)
  if (excess === undefined || json.depth > JSON_DEPTH_MAX) return excess
  return `${excess}; pass large data as a Uint8Array, or raise limits.jsonBytesMax of ${who}`
}

/** The limit of one node. */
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
    // Short JSON cannot be deep, and its receiver measures it anyway.
    if (bytesOf(content) <= JSON_DEPTH_MAX) return
    const problem = this.problemOf(measureCallMessage(content) as CallHead)
    if (problem !== undefined) throw new UsageError(problem)
  }

  /** Keeps a value of a stream for later. */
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
