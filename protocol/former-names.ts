// Earlier names of exports, kept so that existing programs continue to work.

import type { OwnEndpoint } from './base/endpoints.ts'
import { FairSlots } from './base/fair-slots.ts'
import type { ConnectionChange } from './peers/effects.ts'
import type { StalledSession } from './peers/liveness/stalled-sessions.ts'
import type { ResendableMessages } from './peers/peer/mailbox.ts'
import type { OutboundState } from './peers/peer/peer-record.ts'
import type { MessageCounts, QueuedMessage } from './peers/peer/queued-message.ts'
import type { SessionOffer } from './peers/peer/session-resumption.ts'
import type { HeartbeatList, HeartbeatListRequest } from './zmtp/indirect-heartbeat-commands.ts'
import type { KnownSession, SessionToken } from './zmtp/session-mechanism.ts'
import type { StallCause, StallReport } from './zmtp/stall-report.ts'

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
/** @deprecated Use `ConnectionChange`. */
export type LinkChange = ConnectionChange
/** @deprecated Use `StalledSession`. */
export type Jam = StalledSession
/** @deprecated Use `ResendableMessages`. */
export type KeptMessages = ResendableMessages
/** @deprecated Use `OutboundState`. */
export type LinkState = OutboundState
/** @deprecated Use `SessionOffer`. */
export type ContactOffer = SessionOffer
/** @deprecated Use `HeartbeatList`. */
export type Roll = HeartbeatList
/** @deprecated Use `HeartbeatListRequest`. */
export type RollCall = HeartbeatListRequest
/** @deprecated Use `KnownSession`. */
export type KnownContact = KnownSession
/** @deprecated Use `SessionToken`. */
export type ContactToken = SessionToken
/** @deprecated Use `StallCause`. */
export type JamCause = StallCause
/** @deprecated Use `StallReport`. */
export type JamClaim = StallReport
