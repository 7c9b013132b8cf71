// The findings of a checker.

import type { SimulatedNode } from '../world/history.ts'

/** The ids of the invariants, which docs/internals.md describes. */
export type Invariant =
  | 'I2'
  | 'I3'
  | 'I4'
  | 'I5'
  | 'I6'
  | 'I8'
  | 'I9'
  | 'I10'
  | 'I11'
  | 'I12'
  | 'I13'
  | 'I14'
  | 'I15'
  | 'I17'
  | 'I19'
  | 'I20'
  | 'I21'
  | 'I22'
  | 'I23'
  | 'I24'
  | 'I25'
  | 'I26'
  | 'I27'
  | 'I28'
  | 'I29'
  | 'I30'
  | 'I31'
  | 'I32'
  | 'I33'

/**
 * A record of the history as text. `cause` is the id of the record that caused it, or 0 if unknown.
 */
export interface ChainRecord {
  readonly id: number
  readonly at: number
  readonly text: string
  readonly cause: number
}

/** A broken invariant. */
export interface Finding {
  readonly invariant: Invariant
  /** Virtual milliseconds. */
  readonly at: number
  /** The name of the node, as in the chain. */
  readonly node: string
  readonly peer: string
  /** The machines of the node and of the peer, as faults name them. */
  readonly machines?: readonly string[]
  readonly expected: string
  readonly seen: string
  /**
   * Earlier records, the newest first: the causes, then other records of the two nodes. A trace
   * also has the messages.
   */
  readonly chain: readonly ChainRecord[]
}

/** Reports a broken invariant. */
export type Report = (
  invariant: Invariant,
  about: {
    readonly node?: { readonly simulated: SimulatedNode } | undefined
    readonly peer?: { readonly simulated: SimulatedNode } | undefined
    readonly expected: string
    readonly seen: string
  },
) => void
