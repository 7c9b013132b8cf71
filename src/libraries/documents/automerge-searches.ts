// A Repo says that a document is unavailable as soon as all peers that are here lack it. On a network without a server, the node
// that has it may be met a moment later. So the answers of peers that lack a document are held back for a while.

import type { Message } from '@automerge/automerge-repo'
import type { NodeClock } from '../kit.ts'

/** How long a repo looks for a document. Nodes usually meet within a second. */
export const SEARCH_MS = 3_000

interface Search {
  /** The last `request` and `doc-unavailable` of each peer. Both tell a Repo that the peer lacks the document. */
  readonly held: Map<string, Message>
  readonly cancel: () => void
}

/** The documents that one repo looks for. */
export class Searches {
  readonly #clock: NodeClock
  readonly #deliver: (message: Message) => void
  readonly #searches = new Map<string | undefined, Search>()

  /** @param deliver passes a message to the repo. */
  constructor(clock: NodeClock, deliver: (message: Message) => void) {
    this.#clock = clock
    this.#deliver = deliver
  }

  /** The repo sends a message. */
  handleSent({ type, documentId }: Message): void {
    if (type !== 'request' || this.#searches.has(documentId)) return
    const cancel = this.#clock.schedule(SEARCH_MS, () => this.#end(documentId))
    this.#searches.set(documentId, { held: new Map(), cancel })
  }

  /** Delivers a message of a peer, now or when the search ends. */
  handleReceived(message: Message): void {
    const { type, documentId, senderId } = message
    const search = this.#searches.get(documentId)
    if (search !== undefined && (type === 'request' || type === 'doc-unavailable')) {
      search.held.set(`${type} ${senderId}`, message)
      return
    }
    this.#deliver(message)
    if (search === undefined || !hasHeads(message)) return
    dropHeld(search, senderId)
    this.#end(documentId)
  }

  handleExit(peerId: string): void {
    for (const search of this.#searches.values()) dropHeld(search, peerId)
  }

  /** Ends all searches, because no peer is left. Their timers must not keep the process alive. */
  clear(): void {
    for (const documentId of this.#searches.keys()) this.#end(documentId)
  }

  #end(documentId: string | undefined): void {
    const search = this.#searches.get(documentId)
    if (search === undefined) return
    search.cancel()
    this.#searches.delete(documentId)
    for (const message of search.held.values()) this.#deliver(message)
  }
}

function dropHeld({ held }: Search, peerId: string): void {
  held.delete(`request ${peerId}`)
  held.delete(`doc-unavailable ${peerId}`)
}

/** Whether the sender has the document. The second byte of a sync message begins the number of its heads. */
function hasHeads({ type, data }: Message): boolean {
  return type === 'sync' && (data?.[1] ?? 0) > 0
}
