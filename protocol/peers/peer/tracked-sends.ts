// A node that ends waits for the messages of its program, or warns that they may be lost. Those
// messages are the "tracked sends". Messages to one peer arrive in order, so it is enough to
// remember the last of them: if that one has arrived, all have.
// Spec: harmony.md 6.8 and 6.11.

import type { QueuePosition } from '../../base/queue-position.ts'

/**
 * Says how a warning names a tracked send. All sends of one kind share one tag, so a message
 * allocates nothing for it. The peer machine only compares tags by identity.
 */
export interface SendTag {
  /** Such as `its last message`. */
  readonly what: string
  /** The stack of the program's first call of this kind. */
  readonly site: { readonly stack?: string | undefined }
}

/** The tag of a tracked send, and its position among the messages to its peer. */
export interface TrackedSend {
  /** Undefined if no send has been tracked. */
  readonly tag: SendTag | undefined
  /** How many messages of the application there are up to and including this one. */
  readonly contents: number
}

/** The tracked sends to one peer. */
export class TrackedSends {
  /** The last send is two plain fields, which Mailbox.push() sets without allocating or calling. */
  tag: SendTag | undefined = undefined
  contents = 0
  /** The end of the last message that the peer has answered, which proves that it has read it. */
  answered: QueuePosition | undefined = undefined
  /** The last send before add() changed the tag, for a caller that ignores the current tag. */
  #previous: TrackedSend | undefined = undefined

  add(tag: SendTag, contents: number): void {
    if (tag !== this.tag) this.#previous = this.last()
    this.tag = tag
    this.contents = contents
  }

  /** @param ignored a tag that was passed to add(). The result is then the last send before it. */
  last(ignored?: SendTag): TrackedSend {
    if (this.tag === ignored && this.#previous !== undefined) return this.#previous
    return { tag: this.tag, contents: this.contents }
  }

  handleAnswer(position: QueuePosition): void {
    if (!this.isAnswered(position)) this.answered = position
  }

  /** Whether the peer has answered this message, or a later one. */
  isAnswered({ contents }: Pick<TrackedSend, 'contents'>): boolean {
    return contents <= (this.answered?.contents ?? 0)
  }
}
