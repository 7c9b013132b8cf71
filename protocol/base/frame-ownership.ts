// Decides when the buffer of a large frame is freed: once its only owner has given it up, and each
// peer to which it was sent has confirmed it. In every other case the garbage collector keeps the
// job, so a lost confirmation or a forgotten frame is harmless (docs/adr/0034).

import { CAN_FREE, freeBuffer } from './free-buffer.ts'

/** Frames from this size on are read into buffers of their own, and can be freed. */
export const OWNED_BYTES_MIN = 65_536
/**
 * Any sent frame may be a view of an owned one, and looking that up slows small messages. So all
 * owned frames are forgotten after this many lookups without a new one.
 */
const LOOKUPS_MAX = 1_024

interface Ownership {
  readonly frame: Uint8Array
  isGivenUp: boolean
  /** Unconfirmed sends of the frame or a view of it, counted once for each recipient. */
  sendCount: number
}

/** All nodes share it, because one node can send what another has received. */
let owned = new WeakMap<ArrayBufferLike, Ownership>()
let lookupCount = 0

/** False if no frame is owned. Code that runs for each message checks this to save a call. */
export let hasOwnedFrames = false

/** Lets giveUpFrame() free a frame. It must have one user, and must not have been sent yet. */
export function ownFrame(frame: Uint8Array): void {
  if (!CAN_FREE || frame.length < OWNED_BYTES_MIN) return
  const { buffer } = frame
  if (frame.length !== buffer.byteLength || owned.has(buffer)) return

  owned.set(buffer, { frame, isGivenUp: false, sendCount: 0 })
  hasOwnedFrames = true
  lookupCount = 0
}

/**
 * Frees an owned frame, now or after its last confirmation.
 * @returns false if it is not owned.
 */
export function giveUpFrame(frame: Uint8Array): boolean {
  if (frame.length < OWNED_BYTES_MIN) return false
  const ownership = owned.get(frame.buffer)
  if (ownership?.frame !== frame || ownership.isGivenUp) return false

  ownership.isGivenUp = true
  if (ownership.sendCount === 0) free(frame)
  return true
}

/** Keeps the buffers of these frames until confirmFrame() was called for each recipient. */
export function holdFrames(frames: readonly Uint8Array[], recipientCount: number): void {
  for (const frame of frames) {
    const ownership = ownershipOf(frame)
    if (ownership !== undefined) ownership.sendCount += recipientCount
  }
}

/** A peer has confirmed these bytes, or a disk has finished with them. */
export function confirmFrame(bytes: Uint8Array): void {
  const ownership = owned.get(bytes.buffer)
  if (ownership === undefined) return
  ownership.sendCount--
  if (ownership.sendCount === 0 && ownership.isGivenUp) free(ownership.frame)
}

/** Leaves the buffer of these bytes to the garbage collector, because it has another user now. */
export function shareFrame(bytes: Uint8Array): void {
  if (ownershipOf(bytes) !== undefined) owned.delete(bytes.buffer)
}

/** Does that for all frames that are owned now. */
export function shareAllFrames(): void {
  if (!hasOwnedFrames) return
  owned = new WeakMap()
  hasOwnedFrames = false
}

function free(frame: Uint8Array): void {
  // An entry would survive minor collections, and make the table grow until the next full one.
  owned.delete(frame.buffer)
  freeBuffer(frame)
}

function ownershipOf(bytes: Uint8Array): Ownership | undefined {
  if (!hasOwnedFrames) return undefined
  if (lookupCount++ < LOOKUPS_MAX) return owned.get(bytes.buffer)
  shareAllFrames()
  return undefined
}
