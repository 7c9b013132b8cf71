// Watches the promises that a program's listeners return, which an emitter ignores. So the node
// knows how many messages async listeners have not finished.

import { type Backlog, bytesOfContent } from './backlog.ts'
import type { ProgramEvent } from './held-events.ts'

type Listener = (this: unknown, event: ProgramEvent) => unknown

export class WatchedListeners {
  readonly #backlog: Backlog
  readonly #takeError: (error: unknown) => boolean
  readonly #wrappers = new WeakMap<object, Listener>()
  readonly #originals = new WeakMap<object, object>()
  /** The messages that listeners have not finished, and their content. */
  #count = 0
  #bytes = 0

  /** @param takeError returns false for an error that has to stay an unhandled rejection. */
  constructor(backlog: Backlog, takeError: (error: unknown) => boolean) {
    this.#backlog = backlog
    this.#takeError = takeError
  }

  /** The function that the emitter holds in place of a listener. It is the same each time. */
  wrap<Given extends object>(listener: Given): Given {
    const known = this.#wrappers.get(listener)
    if (known !== undefined) return known as Given

    const watch = (result: Promise<unknown>, event: ProgramEvent): void =>
      this.#watch(result, event)
    const wrapper: Listener = function (event) {
      const result = (listener as Listener).call(this, event)
      // Other thenables, such as the queries of database libraries, would run at a call of then().
      if (result instanceof Promise) watch(result, event)
    }
    this.#wrappers.set(listener, wrapper)
    this.#originals.set(wrapper, listener)
    return wrapper as Given
  }

  /** Like wrap(), but a function that was never wrapped stays as it is. */
  wrapperOf<Given extends object>(listener: Given): Given {
    return (this.#wrappers.get(listener) ?? listener) as Given
  }

  originalOf<Given extends object>(wrapper: Given): Given {
    return (this.#originals.get(wrapper) ?? wrapper) as Given
  }

  #watch(result: Promise<unknown>, event: ProgramEvent): void {
    const rethrow = (error: unknown): void => {
      if (!this.#takeError(error)) throw error
    }
    if (!('content' in Object(event))) {
      result.catch(rethrow)
      return
    }

    const { peer, content } = event as Extract<ProgramEvent, { readonly content: unknown }>
    const bytes = bytesOfContent(content)
    const finish = (): void => {
      this.#bytes -= bytes
      this.#backlog.handleTaken(--this.#count, this.#bytes)
    }
    this.#bytes += bytes
    this.#backlog.handleMessage(peer.uuid, ++this.#count, this.#bytes)
    result.then(finish, (error: unknown) => {
      finish()
      rethrow(error)
    })
  }
}
