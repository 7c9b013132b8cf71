// The parts of a feed that know nothing about other nodes.

import type { NodeClock, Scope } from '../kit.ts'
import type { FeedAccessControl } from './access-control.ts'
import type { FeedSettings } from './options.ts'
import type { FeedReports } from './problem-reports.ts'
import type { Store } from './store/types.ts'

export interface FeedBase {
  readonly scope: Scope
  readonly clock: NodeClock
  readonly random: () => number
  readonly settings: FeedSettings
  readonly reports: FeedReports
  readonly accessControl: FeedAccessControl
  readonly store: Store
}
