// A Repo says that a document is unavailable as soon as all peers that are here lack it. On a
// network without a server, the node that has it may be met a moment later. So the answers of peers
// that lack a document are held back for a while.

import type { Message } from '@automerge/automerge-repo'
import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import { createWarning, doubtOf, type Lyre } from '../kit.ts'

/**
 * The minimum time that a repo searches for a document, so that a program that starts at the same
 * time can still supply it.
 */
export const SEARCH_MS = 3_000

interface Search {
  /**
   * The last `request` and `doc-unavailable` of each peer. Both tell a Repo that the peer lacks the
   * document.
   */
  readonly held: Map<string, Message>
  readonly cancel: () => void
}

/** The documents that one repo looks for. */
export class Searches {
  readonly #lyre: Lyre
  readonly #meet: () => Promise<Synced | undefined>
  readonly #deliver: (message: Message) => void
  readonly #searches = new Map<string | undefined, Search>()

  /**
   * @param meet waits until all repos have arrived.
   * @param deliver passes a message to the repo.
   */
  constructor(
    lyre: Lyre,
    meet: () => Promise<Synced | undefined>,
    deliver: (message: Message) => void,
  ) {
    this.#lyre = lyre
    this.#meet = meet
    this.#deliver = deliver
  }

  /** The repo sends a message. */
  handleSent({ type, documentId }: Message): void {
    if (type !== 'request' || this.#searches.has(documentId)) return
    const meeting = this.#meet()
    const cancel = this.#lyre.clock.schedule(SEARCH_MS, () => {
      void meeting.then((synced) => {
        if (this.#searches.get(documentId) !== search) return
        this.#end(documentId)
        if (search.held.size > 0) warnOfSilent(this.#lyre, synced)
      })
    })
    const search: Search = { held: new Map(), cancel }
    this.#searches.set(documentId, search)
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

/**
 * Warns that find() may wrongly report a document as unavailable, if some nodes have not answered.
 */
export function warnOfSilent(lyre: Lyre, synced: Synced | undefined): void {
  const doubt = synced && doubtOf(synced)
  if (doubt === undefined) return
  const text = `find() may call a document unavailable although a node has it, because ${doubt}: try again later`
  lyre.clock.defer(() => lyre.emit('warning', createWarning('list-incomplete', text)))
}

function dropHeld({ held }: Search, peerId: string): void {
  held.delete(`request ${peerId}`)
  held.delete(`doc-unavailable ${peerId}`)
}

/**
 * Whether the sender has the document, which means a head count above 0. That count starts at the
 * second byte of a sync message.
 */
function hasHeads({ type, data }: Message): boolean {
  return type === 'sync' && (data?.[1] ?? 0) > 0
}
