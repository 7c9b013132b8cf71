// Holds back the events of a program while a node starts. During its own start, the program has not
// added its listeners yet. During that of a peer, the peer's program has not joined its groups. The
// events also wait while late listeners are about to get the present state (late-readers.ts).
// Spec: members.md, "The start".

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { BEHIND_MESSAGES, bytesOfContent } from './backlog.ts'
import type { HandlerEvent, LyreEvent } from './events.ts'

export type ProgramEvent = LyreEvent | HandlerEvent

const HELD_BYTES_MAX = 8_388_608

export class HeldEvents {
  /** Whether events have to pass add(). It is a field, because each message reads it. */
  isActive = false
  readonly #deliver: (event: ProgramEvent) => void
  /** The events that no starting peer holds back, in their order. */
  #queue: ProgramEvent[] = []
  #queueBytes = 0
  /** The callbacks of holdAll(). */
  readonly #holds = new Set<() => void>()
  /** The index in `#queue` of the next event. */
  #next = 0
  #isDelivering = false
  readonly #ofStartingPeers = new Map<Uuid, ProgramEvent[]>()

  constructor(deliver: (event: ProgramEvent) => void) {
    this.#deliver = deliver
  }

  /** Whether the program has yet to get the `enter` of a peer that is here. */
  hides(uuid: Uuid): boolean {
    return this.#holds.size > 0 || this.#ofStartingPeers.has(uuid)
  }

  /** The events that the program has yet to get. Those about one peer are in their order. */
  get waiting(): ProgramEvent[] {
    return [...this.#queue.slice(this.#next), ...[...this.#ofStartingPeers.values()].flat()]
  }

  /**
   * @param handleFull has to end the hold soon, because no event may be dropped.
   * @returns a function that ends the hold.
   */
  holdAll(handleFull: () => void): () => void {
    this.#holds.add(handleFull)
    this.isActive = true
    return () => {
      this.#holds.delete(handleFull)
      this.#flush()
    }
  }

  holdPeer(uuid: Uuid): void {
    this.#ofStartingPeers.set(uuid, [])
    this.isActive = true
  }

  releasePeer(uuid: Uuid): void {
    const events = this.#ofStartingPeers.get(uuid)
    if (events === undefined) return
    this.#ofStartingPeers.delete(uuid)
    this.#queue.push(...events)
    this.#flush()
  }

  /** Delivers an event as soon as nothing holds it back. */
  add(event: ProgramEvent): void {
    const uuid = 'peer' in event ? event.peer.uuid : undefined
    const ofPeer = uuid === undefined ? undefined : this.#ofStartingPeers.get(uuid)
    if (ofPeer !== undefined) {
      ofPeer.push(event)
      // A peer that sends a message has a running program.
      const hasStarted = 'content' in event || event.type === 'exit'
      if (hasStarted || ofPeer.length > BEHIND_MESSAGES) this.releasePeer(uuid as Uuid)
      return
    }

    if (event.type === 'stop') {
      this.#holds.clear()
      for (const starting of this.#ofStartingPeers.keys()) this.releasePeer(starting)
    }
    this.#queue.push(event)
    if ('content' in event) this.#queueBytes += bytesOfContent(event.content)
    this.#flush()
  }

  #flush(): void {
    if (this.#isDelivering) return

    // The loop also takes the events that listeners cause meanwhile, and ends if they begin a hold.
    this.#isDelivering = true
    while (this.#holds.size === 0 && this.#next < this.#queue.length)
      this.#deliver(this.#queue[this.#next++] as ProgramEvent)
    this.#isDelivering = false

    if (this.#holds.size === 0) {
      this.#queue = []
      this.#next = 0
      this.#queueBytes = 0
      this.isActive = this.#ofStartingPeers.size > 0
    } else if (this.#queue.length > BEHIND_MESSAGES || this.#queueBytes > HELD_BYTES_MAX) {
      for (const handleFull of this.#holds) handleFull()
    }
  }
}
