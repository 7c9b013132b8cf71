// Connects a tab to the event stream of its browser.

import { EventReader, type StreamListener } from './event-reader.ts'
import { ROOT } from './server-url-and-token.ts'

/**
 * A global key, so that the two copies of this code, in Lyre's page and in `/lyre.js`, share one
 * event stream.
 */
const READERS = Symbol.for(`lyre readers ${ROOT}`)
const shared = globalThis as { [READERS]?: Map<string, EventReader> }
shared[READERS] ??= new Map()
/** The streams of this tab alone, by token, in a browser without shared workers. */
const ownReaders = shared[READERS]

/** @returns a function that unsubscribes. */
export function listen(token: string, tab: string, listener: StreamListener): () => void {
  let end: () => void
  const listenAlone = (): void => {
    const reader = ownReaders.get(token) ?? new EventReader(ROOT, token)
    ownReaders.set(token, reader)
    end = reader.listen(tab, listener)
  }
  try {
    const worker = new SharedWorker(new URL('lyre/worker.js', ROOT), { name: token })
    const { port } = worker
    worker.onerror = listenAlone
    port.onmessage = ({ data }) => listener(data)
    port.postMessage(tab)
    end = () => {
      worker.onerror = null
      port.onmessage = null
      port.postMessage(null)
    }
  } catch {
    listenAlone()
  }
  return () => end()
}
