// Notices a buffer that a program changes while Lyre has yet to write it. It makes spot checks,
// because noting the program's line takes longer than sending a message.

import { COPY_BYTES_MAX } from '../../../protocol/zmtp/frame-writer.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import { type CallSite, captureSite } from '../../base/call-site.ts'
import type { Mistakes } from './mistakes.ts'

/** The most messages that are watched at once, and that are picked in one period. */
const WATCHES_MAX = 32
const PERIOD_MS = 250
/** So many bytes are read at each end of a frame, where counters are, and also across it. */
const SAMPLE_BYTES = 16

const CHANGED =
  'a buffer was changed before Lyre had sent it, so peers may get the wrong bytes: send a copy, such as Buffer.from(bytes), or use a new buffer for each message'

interface Watch {
  readonly frames: Frames
  readonly sample: number
  readonly site: CallSite
  readonly isQueued: () => boolean
}

/** A checksum of a few bytes of each frame. */
export function sampleOf(frames: Frames): number {
  let sum = 0
  for (const frame of frames) {
    const { length } = frame
    // An odd step meets each byte of a pixel or a number.
    const step = (length / SAMPLE_BYTES) | 1
    for (let index = 0; index < SAMPLE_BYTES && index < length; index++) {
      const ends = ((frame[index] as number) << 8) | ((frame[length - 1 - index] as number) << 16)
      sum = (Math.imul(sum, 31) + ends + (frame[(index * step) % length] as number)) | 0
    }
  }
  return sum
}

/** The watched messages of one node. */
export class ChangedBuffers {
  /** No message is picked before this time. */
  pausedUntil = 0
  readonly #mistakes: Mistakes
  #watches: Watch[] = []
  #pickCount = 0

  constructor(mistakes: Mistakes) {
    this.#mistakes = mistakes
  }

  /**
   * Watches the frames of a new message that Lyre has not copied.
   * @param isQueued whether the message still waits in a mailbox.
   * @param method the function that the program has called.
   */
  watch(content: Frames, isQueued: () => boolean, method: unknown, now: number): void {
    if (++this.#pickCount % WATCHES_MAX === 0) this.pausedUntil = now + PERIOD_MS
    const frames = isQueued() ? content : content.filter(({ length }) => length > COPY_BYTES_MAX)
    if (frames.length === 0 || this.#watches.length >= WATCHES_MAX) return
    this.#watches.push({ frames, sample: sampleOf(frames), site: captureSite(method), isQueued })
  }

  /** The node has written, and no code of the program has run since. */
  handleWritten(): void {
    if (this.#watches.length > 0) this.#check()
  }

  #check(): void {
    const written = this.#watches.filter(({ isQueued }) => !isQueued())
    this.#watches = this.#watches.filter((watch) => !written.includes(watch))
    const changed = written.find(({ frames, sample }) => sampleOf(frames) !== sample)
    if (changed !== undefined) this.#mistakes.warnSoon('buffer-changed', CHANGED, changed.site)
  }
}
