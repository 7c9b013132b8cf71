// Gives the present state to a program's first listeners of `enter`, `join` and `value`, to its
// first events(), and to the first handlers of each typedValues(). They get it after the turn that
// adds them, and all other events wait for that.

import type { LyreEvent } from './events.ts'
import type { HeldEvents } from './held-events.ts'

/** Stands for events(), which gets the events of all types. */
export const STREAM = 'events()'

interface Reader {
  readonly type: string
  /** The part of the program that has added it, if that has first readers of its own. */
  readonly part: object | undefined
  /** Undefined for a listener of once(), which waits for the next change. */
  readonly read: ((event: LyreEvent) => void) | undefined
}

interface LateReadersHandlers {
  describeState(): LyreEvent[]
  /** Calls back after this turn. */
  defer(callback: () => void): void
  /** Reports an error that a listener has thrown. */
  surface(error: unknown): void
}

export class LateReaders {
  readonly #held: HeldEvents
  readonly #handlers: LateReadersHandlers
  /** The types that have had no reader before this turn. */
  readonly #unread: Set<string>
  /** The same for parts of the program. */
  readonly #unreadParts = new WeakSet<object>()
  readonly #hasProgram: boolean
  /** The first readers, which this turn has added. */
  #readers: Reader[] = []
  #release: (() => void) | undefined

  /** @param hasProgram false for Lyre's own nodes, which ask for the state themselves. */
  constructor(held: HeldEvents, hasProgram: boolean, handlers: LateReadersHandlers) {
    this.#held = held
    this.#hasProgram = hasProgram
    this.#unread = new Set(hasProgram ? ['enter', 'join', 'value', STREAM] : [])
    this.#handlers = handlers
  }

  /** The first listeners with this context get the state, even if others have listened before. */
  expect(part: object): void {
    if (this.#hasProgram) this.#unreadParts.add(part)
  }

  add(type: string, read: Reader['read'], context?: unknown): void {
    const part = this.#unreadParts.has(context as object) ? (context as object) : undefined
    if (part === undefined && !this.#unread.has(type)) return
    const reader = { type, part, read }
    if (this.#release === undefined && this.#handlers.describeState().length === 0) {
      this.#markRead(reader)
      return
    }

    this.#readers.push(reader)
    if (this.#release !== undefined) return
    this.#release = this.#held.holdAll(() => {})
    this.#handlers.defer(() => this.catchUp())
  }

  /** Gives the state to the readers that wait for it. */
  catchUp(): void {
    const readers = this.#readers
    const release = this.#release
    if (release === undefined) return
    this.#readers = []
    this.#release = undefined
    for (const reader of readers) this.#markRead(reader)

    for (const event of this.#handlers.describeState()) {
      for (const { type, read } of readers) {
        try {
          if (type === event.type || type === STREAM) read?.(event)
        } catch (error) {
          this.#handlers.surface(error)
        }
      }
    }
    release()
  }

  #markRead({ type, part }: Reader): void {
    this.#unread.delete(type)
    if (part !== undefined) this.#unreadParts.delete(part)
  }
}
