// Former names of exports. Programs that use them still work.

import type { ChainRecord } from './checker/findings.ts'
import type { NodePlace } from './options.ts'
import type { MachineOrNode } from './simulation.ts'
import type { HistoryObserver } from './world/history.ts'

/** @deprecated Use `ChainRecord`. */
export type Link = ChainRecord
/** @deprecated Use `HistoryObserver`. */
export type Observer = HistoryObserver
/** @deprecated Use `NodePlace`. */
export type Place = NodePlace
/** @deprecated Use `MachineOrNode`. */
export type Whereabouts = MachineOrNode
