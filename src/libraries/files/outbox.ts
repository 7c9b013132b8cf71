// Sends file transfer messages in order, and bundles the messages for small pieces.
// Spec: files.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { encodeFilesMessage, type FilesMessage } from '../../../protocol/files/files.ts'
import { Bundle, type BundledMessage } from '../../../protocol/files/message-bundles.ts'
import type { Channel, Lyre, SendQueues } from '../kit.ts'

/** Sends the messages of one node on the channel `lyre/files`. */
export class FileOutbox {
  readonly queues: SendQueues
  readonly #clock: Lyre['clock']
  readonly #channel: Channel
  readonly #bundles = new Map<Uuid, Bundle>()

  constructor(clock: Lyre['clock'], channel: Channel) {
    this.queues = channel.takeTurns()
    this.#clock = clock
    this.#channel = channel
  }

  /** Sends at once. */
  send(uuid: Uuid, message: FilesMessage): void {
    this.#flush(uuid)
    this.#channel.send(uuid, encodeFilesMessage(message))
  }

  /** Defers the message, to batch it with those that follow. The peer has to support bundles. */
  bundle(uuid: Uuid, message: BundledMessage): void {
    if (this.#bundles.get(uuid)?.add(message)) return
    this.#flush(uuid)
    const bundle = new Bundle(message.id)
    bundle.add(message)
    this.#bundles.set(uuid, bundle)
    this.#clock.defer(() => this.#flush(uuid))
  }

  #flush(uuid: Uuid): void {
    const bundle = this.#bundles.get(uuid)
    this.#bundles.delete(uuid)
    if (bundle !== undefined) this.#channel.send(uuid, bundle.finish())
  }
}
