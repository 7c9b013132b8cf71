// What a run needs of its workload. Interfaces only.

import type { LyreOptions } from '../../src/node/options/options.ts'
import type { RunNetwork } from '../checker/checked-nodes.ts'
import type { NodeSlot, RunNodes } from './run-nodes.ts'

/** Controls the applications of a run. */
export interface Workload {
  /** The options of a slot's nodes, and the subnets of all machines. */
  options(index: number): LyreOptions
  readonly subnets: readonly string[]
  /** Whether queues are so short that peers may exceed them. */
  readonly hasShortQueues: boolean
  /** The network of a slot's nodes. */
  networkOf(index: number): RunNetwork
  /** Call this for each new node. */
  prepare(slot: NodeSlot): void
  /** Call this right after a node's start() has resolved. */
  handleStart?(slot: NodeSlot): void
  /** Starts acting. */
  begin(runNodes: RunNodes): void
  /** Stops acting and answering. Running nodes continue to run. */
  end(): void
}
