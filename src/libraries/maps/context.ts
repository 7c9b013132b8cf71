// What the parts of one open map share.

import type { PendingWrites } from '../../../protocol/maps/pending-writes.ts'
import type { Table } from '../../../protocol/maps/table.ts'
import type { Scope } from '../kit.ts'
import type { Authority } from './authority.ts'
import type { MapClock } from './clock.ts'
import type { EarlyChannel } from './lobby.ts'
import type { Reports } from './reports.ts'

export interface MapContext {
  readonly scope: Scope
  readonly name: string
  readonly table: Table
  readonly pendingWrites: PendingWrites
  readonly clock: MapClock
  readonly authority: Authority
  readonly reports: Reports
  readonly earlyChannel: EarlyChannel
}
