// The data that simulated connections carry, and the callbacks that receive it.

import type { Cargo } from './retransmission.ts'

/** Bytes, or a message of message-link.ts. */
export type Load = Uint8Array | object

/** The callbacks of a connection: StreamHandlers of src/host/host.ts, but for any kind of load. */
export interface EndHandlers {
  open(): void
  receive(load: Load, bytes: number): void
  drain(): void
  close(reason: string, nobodyListens?: boolean): void
}

/** Data or a signal on its way to the other side. All types arrive in order, except `reset`. */
export interface Parcel extends Cargo {
  readonly type: 'dial' | 'accept' | 'load' | 'end' | 'reset'
  readonly load: Load | undefined
  readonly bytes: number
  /** When it arrives without loss. Infinity until it has crossed the air of a WiFi. */
  arrivesUs: number
  next: Parcel | undefined
}

/** Creates a parcel that waits until the window has room. */
export function waitingParcel(load: Load, bytes: number): Parcel {
  return {
    type: 'load',
    load,
    bytes,
    arrivesUs: 0,
    sentUs: 0,
    missingBytes: 0,
    next: undefined,
  }
}
