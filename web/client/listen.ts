// Connects a tab to the event stream of its browser.

import { EventReader, type StreamListener } from './event-reader.ts'
import { ROOT } from './server-link.ts'

/** The streams of this tab alone, by token, in a browser without shared workers. */
const ownReaders = new Map<string, EventReader>()

/** @returns a function that ends the listening. */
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
