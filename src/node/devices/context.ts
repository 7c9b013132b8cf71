// The interface between a node and the parts that it has for its device key.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import type { Host } from '../../host/host.ts'
import type { Channel } from '../channels/channel.ts'
import type { DeviceGate } from './device-gate.ts'

/** What the device-key parts need from their node, besides its public API. */
export interface DeviceContext {
  readonly host: Host
  readonly gate: DeviceGate
  /** The option `name`. */
  readonly givenName: string
  readonly harmony: Harmony
  /** Opens a channel without joining its group. */
  openChannel(name: string): Channel
  send(to: Uuid, channel: string, message: Uint8Array): void
  /** Checks the current peers against the device list again. */
  reconsider(): void
  /** Notifies a simulation that a promise may have been settled. */
  notify(): void
}
