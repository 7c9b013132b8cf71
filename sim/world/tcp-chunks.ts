// The data that simulated connections carry, and the callbacks that receive it.

import type { DataInFlight } from './retransmission.ts'

/** Bytes, or a message of simulated-mesh-connection.ts. */
export type Payload = Uint8Array | object

/**
 * The callbacks of a connection: like StreamHandlers of src/host/host.ts, except that they accept
 * any kind of payload.
 */
export interface EndHandlers {
  open(): void
  receive(load: Payload, bytes: number): void
  drain(): void
  /** The other side sends no more. With this handler, our side stays open until its own end(). */
  end?(): void
  close(reason: string, nobodyListens?: boolean): void
}

/** A chunk of data or a control signal in flight. All types arrive in order, except `reset`. */
export interface Chunk extends DataInFlight {
  readonly type: 'dial' | 'accept' | 'load' | 'end' | 'reset'
  readonly load: Payload | undefined
  readonly bytes: number
  /** When it arrives without loss. Infinity while it waits for the WiFi or a bottleneck. */
  arrivesUs: number
  next: Chunk | undefined
}

/** Creates a chunk that waits for space in the send window. */
export function waitingChunk(load: Payload, bytes: number): Chunk {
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
