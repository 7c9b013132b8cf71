// The messages of a call between a tab and its node.

import { pack } from './json-encoding.ts'

/** The flow-control window: how many values of a stream may be unacknowledged. */
export const WINDOW = 16

/**
 * One message of a call. The caller sends `call`, `taken` and `cancel`, and the callee sends the
 * other steps.
 */
export interface CallStep {
  readonly step: 'call' | 'taken' | 'cancel' | 'result' | 'stream' | 'value' | 'end' | 'error'
  readonly id: number
  readonly data: string
  /**
   * Large binary parts of `data`, as base64. Only the server sends them, because they would exceed
   * the size limit of a tab's post.
   */
  readonly frames?: readonly string[]
}

/** A call in either direction. */
export interface BridgedCall {
  readonly service: string
  readonly method: string
  readonly args: readonly unknown[]
  /** From a tab: the options of use() or all(). To a tab: `peer` is the caller. */
  readonly options: object
  /** From a tab: the server's `clock.uptime()` at which the time of the call is up. */
  readonly timeoutAt?: number | undefined
  readonly isForAll?: boolean
  readonly idempotent?: boolean | undefined
}

export function stepOf(step: CallStep['step'], id: number, value?: unknown): CallStep {
  const frames: string[] = []
  const data = pack(value, frames)
  return { step, id, data, ...(frames.length > 0 && { frames }) }
}
