// Remembers the last message to one peer that a stop has to deliver. The caller labels such a
// message with a `work`: any object that lets it name the message in a warning.
// Spec: harmony.md 6.8 and 6.11.

import type { QueuePosition } from '../../base/queue-position.ts'

/** A labelled message. */
export interface WorkMark {
  readonly work: object | undefined
  /** How many messages of the application end with it or earlier. */
  readonly contents: number
}

export class WorkMarks {
  /** The newest mark is two fields, so that a message sets it without an allocation or a call. */
  work: object | undefined = undefined
  contents = 0
  /** The end of the last message that the peer has answered, which proves that it has read it. */
  answered: QueuePosition | undefined = undefined
  /** The newest mark with another `work`, as of the last add(). */
  #previous: WorkMark | undefined = undefined

  add(work: object, contents: number): void {
    if (work !== this.work) this.#previous = this.last()
    this.work = work
    this.contents = contents
  }

  /** @param except a `work` of add() to skip, which gives the mark before its messages. */
  last(except?: object): WorkMark {
    if (this.work === except && this.#previous !== undefined) return this.#previous
    return { work: this.work, contents: this.contents }
  }

  handleAnswer(position: QueuePosition): void {
    if (!this.isAnswered(position)) this.answered = position
  }

  /** Whether the peer has answered this message, or a later one. */
  isAnswered({ contents }: Pick<WorkMark, 'contents'>): boolean {
    return contents <= (this.answered?.contents ?? 0)
  }
}
