// The data that simulated connections carry, and the callbacks that receive it.

import type { Cargo } from './retransmission.ts'

/** Bytes, or a message of message-link.ts. */
export type Load = Uint8Array | object

/** The callbacks of a connection: like StreamHandlers of src/host/host.ts, except that they accept any kind of payload. */
export interface EndHandlers {
  open(): void
  receive(load: Load, bytes: number): void
  drain(): void
  close(reason: string, nobodyListens?: boolean): void
}

/** A chunk of data or a control signal in flight. All types arrive in order, except `reset`. */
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
