// What the parts of one open map share.

import type { EntryTable } from '../../../protocol/maps/entry-table.ts'
import type { PendingWrites } from '../../../protocol/maps/pending-writes.ts'
import type { Scope } from '../kit.ts'
import type { MapAccessControl } from './access-control.ts'
import type { MapClock } from './clock.ts'
import type { EarlyChannel } from './early-channel.ts'
import type { MapReports } from './problem-reports.ts'

export interface MapContext {
  readonly scope: Scope
  readonly name: string
  readonly table: EntryTable
  readonly pendingWrites: PendingWrites
  readonly clock: MapClock
  readonly accessControl: MapAccessControl
  readonly reports: MapReports
  readonly earlyChannel: EarlyChannel
}
