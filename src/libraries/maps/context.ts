// What the parts of one open map share.

import type { Table } from '../../../protocol/maps/entry-table.ts'
import type { PendingWrites } from '../../../protocol/maps/pending-writes.ts'
import type { Scope } from '../kit.ts'
import type { Authority } from './access-control.ts'
import type { MapClock } from './clock.ts'
import type { EarlyChannel } from './early-channel.ts'
import type { Reports } from './problem-reports.ts'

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
