// Connects a tab to the event stream of its browser.

import { EventReader, type StreamListener } from './event-reader.ts'

/** The stream of this tab alone, in a browser without shared workers. */
let ownReader: EventReader | undefined

/** The token of the link. The browser keeps it, so that other pages of the same server need none in their links. */
export function findToken(): string {
  const given = /[#&]token=([\w-]+)/.exec(location.hash)?.[1]
  try {
    if (given !== undefined) localStorage.setItem('lyre-token', given)
    return given ?? localStorage.getItem('lyre-token') ?? 'none'
  } catch {
    // The user has forbidden storage.
    return given ?? 'none'
  }
}

/** @returns a function that ends the listening. */
export function listen(token: string, tab: string, listener: StreamListener): () => void {
  let end: () => void
  const listenAlone = (): void => {
    ownReader ??= new EventReader(token)
    end = ownReader.listen(tab, listener)
  }
  try {
    const worker = new SharedWorker('/lyre/worker.js', { name: token })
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
