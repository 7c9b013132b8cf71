// What the sender and the receiver of a shout in pieces share.
// Spec: links.md 9.

import type { Frames } from '../zre/zre.ts'

/** A SHOUT to this group is a piece of a large one. No node joins it. */
export const PIECE_GROUP = '~lyre/lyre/piece\n'
/** The same for the last piece, which stands for the whole SHOUT in all counts. */
export const LAST_PIECE_GROUP = '~lyre/lyre/last-piece\n'
/** Only the last piece may be smaller, so that the memory of a piece is mostly its bytes. */
export const PIECE_BYTES_MIN = 1_280

export interface Shout {
  readonly group: string
  readonly content: Frames
}

/** Whether a SHOUT to this group is a piece. */
export function isPiece(group: string): boolean {
  return group === PIECE_GROUP || group === LAST_PIECE_GROUP
}
