// Follows a program's own handler of a signal, to learn when it needs its nodes no longer. No event
// says that. But an async handler has a promise, and any other one leaves something that keeps the
// process alive.

/** The longest time for which the handler can use its nodes. */
const CLEANUP_MS = 5_000
/** How often to look again while only a node has work for the handler. */
const POLL_MS = 20

interface CleaningProcess {
  on(type: 'beforeExit', listener: () => void): unknown
  off(type: 'beforeExit', listener: () => void): unknown
}

export class HandlerCleanup {
  /** Resolves when the handler is done, or has had its time. */
  readonly ended: Promise<void>
  /** The promises that the handler has created while the signal was emitted. */
  readonly #promises = new Set<Promise<unknown>>()
  readonly #undos: (() => void)[] = []
  readonly #stopCollecting: (() => void) | undefined
  #resolve: () => void = () => {}

  /** Call it right before the handlers of the program run, and then call follow(). */
  constructor() {
    this.ended = new Promise((resolve) => {
      this.#resolve = resolve
    })
    try {
      // Loading this module takes long, and most programs have no handler.
      const { onInit, onSettled } = process.getBuiltinModule('node:v8').promiseHooks
      this.#stopCollecting = onInit((promise) => this.#promises.add(promise)) as () => void
      this.#undos.push(onSettled((promise) => this.#promises.delete(promise)) as () => void)
    } catch {
      // Bun has no hooks for promises, so only the other signs of work count there.
    }
  }

  /**
   * Call it right after the handlers of the program have returned.
   * @param loosen keeps the nodes from holding the process, until its result is called.
   * @param awaitsResult whether the program waits for peers, as in a call or in synced().
   */
  follow(own: CleaningProcess, loosen: () => () => void, awaitsResult: () => boolean): void {
    this.#stopCollecting?.()
    const limit = setTimeout(() => this.end(), CLEANUP_MS).unref()

    let poll: ReturnType<typeof setTimeout> | undefined
    const isBusy = (): boolean => this.#promises.size > 0 || awaitsResult()
    const stayWhileBusy = (): void => {
      if (isBusy()) poll = setTimeout(stayWhileBusy, POLL_MS)
    }
    const handleIdle = (): void => {
      if (isBusy()) stayWhileBusy()
      else this.end()
    }

    stayWhileBusy()
    own.on('beforeExit', handleIdle)
    this.#undos.push(loosen(), () => {
      own.off('beforeExit', handleIdle)
      clearTimeout(limit)
      clearTimeout(poll)
    })
  }

  end(): void {
    for (const undo of this.#undos.splice(0)) undo()
    this.#resolve()
  }
}
