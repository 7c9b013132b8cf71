// Lyre's own listeners to a node. They are kept apart from the handlers of the program, which may
// throw or be removed all at once.

import type { EventEmitter } from 'eventemitter3'
import { NodeRegistry } from '../../base/node-registry.ts'

type Listener = (event: never) => void

/** What the listeners need of their node. */
interface ListenerHandlers {
  readonly added: (type: unknown) => void
  /** Reports an error that a listener threw. */
  readonly surface: (error: unknown) => void
}

export const LIBRARY_LISTENERS = new NodeRegistry<LibraryListeners>()

/** The listeners that libraries have on one node. */
export class LibraryListeners {
  readonly #handlers: ListenerHandlers
  /**
   * Copy-on-write, so that an event goes to the listeners that were registered when it was emitted.
   */
  readonly #byType = new Map<unknown, readonly { readonly listener: Listener }[]>()

  /** Undefined unless `emitter` is a node. */
  static of(emitter: object): LibraryListeners | undefined {
    return LIBRARY_LISTENERS.get(emitter)
  }

  constructor(handlers: ListenerHandlers) {
    this.#handlers = handlers
  }

  get count(): number {
    return [...this.#byType.values()].flat().length
  }

  countOf(type: unknown): number {
    return this.#byType.get(type)?.length ?? 0
  }

  /** @returns a function that removes the listener. */
  add(type: unknown, listener: Listener): () => void {
    const entry = { listener }
    const entries = () => this.#byType.get(type) ?? []
    this.#handlers.added(type)
    this.#byType.set(type, [...entries(), entry])
    return () => {
      const others = entries().filter((other) => other !== entry)
      this.#byType.set(type, others)
    }
  }

  /** @returns whether the event has a listener. */
  emit(type: unknown, event: unknown): boolean {
    // Most nodes have no library listeners, and a lookup would add 1% to the cost of each message.
    const entries = this.#byType.size > 0 ? this.#byType.get(type) : undefined
    if (entries === undefined) return false
    for (const { listener } of entries) {
      try {
        listener(event as never)
      } catch (error) {
        this.#handlers.surface(error)
      }
    }
    return entries.length > 0
  }
}

/**
 * Listens to a node or a channel. On a node, the listener gets each event before the handlers of
 * the program.
 * @returns a function that ends this.
 */
export function listen<
  Events extends EventEmitter.ValidEventTypes,
  Type extends EventEmitter.EventNames<Events>,
>(
  emitter: EventEmitter<Events>,
  type: Type,
  listener: EventEmitter.EventListener<Events, Type>,
): () => void {
  const listeners = LibraryListeners.of(emitter)
  if (listeners !== undefined) return listeners.add(type, listener as Listener)
  emitter.on(type, listener)
  return () => void emitter.off(type, listener)
}

/** The type under which a node says that its program sends or sets while it is not started. */
export const LATE_WORK = 'late-work'

/** Lets startAsProgram() listen to a node. */
export function listenerOf(
  node: object,
): (type: 'start' | 'stop' | typeof LATE_WORK, listener: () => void) => unknown {
  return (type, listener) => LibraryListeners.of(node)?.add(type, listener)
}

/** The type under which a node says for how many milliseconds its machine has just slept. */
export const SLEPT = 'slept'
/** The type under which a node gives back the calls that an exiting peer has never been sent. */
export const UNSENT_CALLS = 'unsent-calls'
