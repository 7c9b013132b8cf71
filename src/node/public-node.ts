// The subset of the class `Lyre` that the parts of a node use. They cannot import the class,
// because it imports them.

import type { EventEmitter } from 'eventemitter3'
import type { Uuid } from '../../protocol/base/bytes.ts'
import type { Device } from '../../protocol/devices/device.ts'
import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { Headers } from '../../protocol/zre/zre.ts'
import type { NodeClock } from '../base/node-clock.ts'
import type { Host } from '../host/host.ts'
import type { Channel } from './channels/channel.ts'
import type { Diagnostics } from './diagnostics/diagnostics.ts'
import type { LyreEvents } from './events/events.ts'
import type { MetricSource } from './metrics/library-metrics.ts'
import type { StopHook } from './run/stop-tasks.ts'
import type { OwnValue } from './values/values.ts'

/** Each member is described in `Lyre`. */
export interface PublicNode extends EventEmitter<LyreEvents> {
  readonly clock: NodeClock
  readonly device: Device | undefined
  readonly uuid: Uuid
  readonly name: string
  readonly host: Host
  readonly state: Diagnostics['state']
  readonly endpoint: string | undefined
  readonly headers: Headers
  readonly isSealed: boolean
  readonly timeouts: Readonly<
    Record<'evasiveTimeoutMs' | 'silentTimeoutMs' | 'expiredTimeoutMs', number>
  >
  random(): number
  isSearching(): boolean
  channel(name: string): Channel
  beforeStop(hook: StopHook): () => void
  addMetrics(source: MetricSource): () => void
  peer(uuid: Uuid): Peer | undefined
  peers(): Peer[]
  set(key: string, value: unknown): void
  ownValues(): OwnValue[]
}
