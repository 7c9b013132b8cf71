// Notices a buffer that a program changes while Lyre has yet to write it. It makes spot checks,
// because noting the program's line takes longer than sending a message.

import { sampleOf } from '../../../protocol/base/frame-samples.ts'
import type { QueueWatch } from '../../../protocol/peers/harmony.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import { COPY_BYTES_MAX } from '../../../protocol/zmtp/frame-writer.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import type { CalledMethod } from '../../base/call-site.ts'
import { type CallSite, captureSite } from '../../base/call-site.ts'
import type { UsageWarnings } from './usage-warnings.ts'

/** The most messages that are watched at once, and that are picked in one period. */
const WATCHES_MAX = 32
const PERIOD_MS = 250

const CHANGED =
  'a buffer was changed before Lyre had sent it, so peers may get the wrong bytes: send a copy, such as Buffer.from(bytes), or use a new buffer for each message'

interface Watch {
  readonly frames: Frames
  readonly sample: number
  readonly site: CallSite
  readonly queues: QueueWatch
}

/** The connections of a node. */
interface Streams {
  backlogBytes(connection: ConnectionId): number
}

/** The watched messages of one node. */
export class ChangedBuffers {
  /** No message is picked before this time. */
  pausedUntil = 0
  readonly #usageWarnings: UsageWarnings
  #watches: Watch[] = []
  /** The message that was written last, if its socket has not taken all of it yet. */
  #unsent:
    | { readonly watch: Watch; readonly connection: ConnectionId; readonly streams: Streams }
    | undefined
  #pickCount = 0

  constructor(usageWarnings: UsageWarnings) {
    this.#usageWarnings = usageWarnings
  }

  /**
   * Watches the frames of a new message that Lyre has not copied.
   * @param method the function that the program has called.
   */
  watch(content: Frames, queues: QueueWatch, method: CalledMethod, now: number): void {
    const unsent = this.#unsent
    if (unsent?.streams.backlogBytes(unsent.connection)) this.#compare(unsent.watch)

    if (++this.#pickCount % WATCHES_MAX === 0) this.pausedUntil = now + PERIOD_MS
    const frames = queues.isQueued()
      ? content
      : content.filter(({ length }) => length > COPY_BYTES_MAX)
    if (frames.length === 0 || this.#watches.length >= WATCHES_MAX) return
    this.#watches.push({ frames, sample: sampleOf(frames), site: captureSite(method), queues })
  }

  /** The node has written, and no code of the program has run since. */
  handleWritten(connection: ConnectionId, streams: Streams | undefined): void {
    if (this.#unsent?.connection === connection) this.#unsent = undefined
    if (this.#watches.length > 0) this.#check(connection, streams)
  }

  #check(connection: ConnectionId, streams: Streams | undefined): void {
    const written = this.#watches.filter(({ queues }) => !queues.isQueued())
    this.#watches = this.#watches.filter((watch) => !written.includes(watch))
    for (const watch of written) this.#compare(watch)

    const watch = written.findLast(({ queues }) => queues.connections.includes(connection))
    const isLarge = watch?.frames.every(({ length }) => length > COPY_BYTES_MAX)
    if (watch && isLarge && streams?.backlogBytes(connection))
      this.#unsent = { watch, connection, streams }
  }

  #compare({ frames, sample, site }: Watch): void {
    if (sampleOf(frames) !== sample) this.#usageWarnings.warnSoon('buffer-changed', CHANGED, site)
  }
}
