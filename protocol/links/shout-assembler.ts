// Puts the pieces of a shout together again.
// Spec: links.md 9.

import { concatenate, Reader } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { LAST_PIECE_GROUP, PIECE_BYTES_MIN, type Shout } from './pieces.ts'

interface ShoutLimits {
  readonly bytesMax: number
  readonly framesMax: number
}

/** The pieces that have come from one peer. */
export class ShoutAssembler {
  bytes = 0
  #pieces: Uint8Array[] = []

  /**
   * @returns the shout after its last piece. Undefined before, or if its beginning belongs to an
   *   earlier session.
   * @throws WireError
   */
  add({ group, content }: Shout, { bytesMax, framesMax }: ShoutLimits): Shout | undefined {
    const [piece, head] = content
    const isLast = group === LAST_PIECE_GROUP
    if (piece === undefined || (isLast ? head === undefined : piece.length < PIECE_BYTES_MIN))
      throw new WireError('links.md 9.1', 'a piece of a shout is too short')
    if (this.bytes + piece.length > bytesMax)
      throw new WireError('links.md 9.2', `the pieces of a shout exceed ${bytesMax} bytes`)

    // A view would keep its whole receive buffer in memory.
    this.#pieces.push(isLast ? piece : new Uint8Array(piece))
    this.bytes += piece.length
    if (!isLast) return undefined

    const whole = concatenate(this.#pieces)
    this.#pieces = []
    this.bytes = 0
    return shoutOf(whole, head as Uint8Array, framesMax)
  }
}

/** @throws WireError */
function readHead(head: Uint8Array): { group: string; lengths: number[] } {
  const reader = new Reader(head, 'links.md 9.1')
  const group = reader.text1()
  const lengths: number[] = []
  while (reader.left > 0) lengths.push(reader.u32())
  return { group, lengths }
}

function shoutOf(whole: Uint8Array, head: Uint8Array, framesMax: number): Shout | undefined {
  const tooMany = (): WireError =>
    new WireError('links.md 9.2', `a shout in pieces has more than ${framesMax} frames`)
  if (head.length > 256 + 4 * framesMax) throw tooMany()
  const { group, lengths } = readHead(head)
  if (lengths.length > framesMax) throw tooMany()
  if (lengths.reduce((sum, length) => sum + length, 0) !== whole.length) return undefined
  if (lengths.length === 1) return { group, content: [whole] }

  let end = 0
  const content = lengths.map((length) => {
    end += length
    return whole.slice(end - length, end)
  })
  return { group, content }
}
