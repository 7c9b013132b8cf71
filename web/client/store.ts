// State in the form that frameworks take: a subscription with a stable snapshot.

/** Fits React's `useSyncExternalStore`, and is a store of Svelte. Its functions need no `this`. */
export interface Store<Snapshot> {
  /**
   * Calls the listener at once, and after changes.
   * @returns a function that unsubscribes.
   */
  readonly subscribe: (listener: (snapshot: Snapshot) => void) => () => void
  /** Returns the same object until the state changes. */
  readonly getSnapshot: () => Snapshot
}

/**
 * Begins to call `changed` for each change.
 * @returns a function that reads the state.
 */
type Observe<Snapshot> = (changed: () => void) => () => Snapshot

const stores = new WeakMap<object, Map<string, Store<unknown>>>()

/** A source has one store of each name, so that a component may ask for it in each render. */
export function storeOf<Snapshot extends object>(
  source: object,
  name: string,
  observe: Observe<Snapshot>,
): Store<Snapshot> {
  const ofSource = stores.get(source) ?? new Map<string, Store<unknown>>()
  stores.set(source, ofSource)
  if (!ofSource.has(name)) ofSource.set(name, createStore(observe))
  return ofSource.get(name) as Store<Snapshot>
}

function createStore<Snapshot extends object>(observe: Observe<Snapshot>): Store<Snapshot> {
  const subscribers = new Set<() => void>()
  let snapshot: Snapshot | undefined

  // A microtask each, so that a burst gives one call, and a listener that throws stops no other.
  const read = observe(() => {
    if (snapshot === undefined) return
    snapshot = undefined
    for (const notify of subscribers) queueMicrotask(notify)
  })

  function getSnapshot(): Snapshot {
    snapshot ??= read()
    return snapshot
  }

  function subscribe(listener: (snapshot: Snapshot) => void): () => void {
    const notify = (): void => {
      if (subscribers.has(notify)) listener(getSnapshot())
    }
    listener(getSnapshot())
    subscribers.add(notify)
    return () => void subscribers.delete(notify)
  }

  return { subscribe, getSnapshot }
}
