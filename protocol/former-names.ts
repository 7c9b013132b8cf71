// Earlier names of exports, kept so that existing programs continue to work.

import type { OwnEndpoint } from './base/endpoints.ts'
import { FairSlots } from './base/fair-slots.ts'
import type { MessageCounts, QueuedMessage } from './peers/peer/queued-message.ts'

/** @deprecated Use `OwnEndpoint`. */
export type Home = OwnEndpoint
/** @deprecated Use `QueuedMessage`. */
export type Letter = QueuedMessage
/** @deprecated Use `MessageCounts`. */
export type Tally = MessageCounts
/** @deprecated Use `FairSlots`. */
export const Places = FairSlots
/** @deprecated Use `FairSlots`. */
export type Places<Key> = FairSlots<Key>
