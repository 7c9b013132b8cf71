// Holds back the events of a program while a node starts. During its own start, the program has not
// added its listeners yet. During that of a peer, the peer's program has not joined its groups.
// Spec: members.md, "The start".

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { BEHIND_BYTES, BEHIND_MESSAGES, bytesOfContent } from './backlog.ts'
import type { HandlerEvent, LyreEvent } from './events.ts'

export type ProgramEvent = LyreEvent | HandlerEvent

export class HeldEvents {
  /** Whether events have to pass add(). It is a field, because each message reads it. */
  isActive = false
  readonly #deliver: (event: ProgramEvent) => void
  /** The events that no starting peer holds back, in their order. */
  #queue: ProgramEvent[] = []
  #queueBytes = 0
  /** Set during the node's own start. */
  #handleFull: (() => void) | undefined
  #isDelivering = false
  readonly #ofStartingPeers = new Map<Uuid, ProgramEvent[]>()

  constructor(deliver: (event: ProgramEvent) => void) {
    this.#deliver = deliver
  }

  /** Whether the program has yet to get the `enter` of a peer that is here. */
  hides(uuid: Uuid): boolean {
    return this.#handleFull !== undefined || this.#ofStartingPeers.has(uuid)
  }

  /** @param handleFull has to end the start soon, because no event may be dropped. */
  holdAll(handleFull: () => void): void {
    this.#handleFull = handleFull
    this.isActive = true
  }

  releaseAll(): void {
    this.#handleFull = undefined
    this.#flush()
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

  /** Forgets the held events of live values, for a program that has no use for them. */
  dropValues(): void {
    const isKept = ({ type }: ProgramEvent): boolean => type !== 'value'
    this.#queue = this.#queue.filter(isKept)
    for (const [uuid, events] of this.#ofStartingPeers)
      this.#ofStartingPeers.set(uuid, events.filter(isKept))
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

    this.#queue.push(event)
    if (event.type === 'stop') this.#handleFull = undefined
    if ('content' in event) this.#queueBytes += bytesOfContent(event.content)
    this.#flush()
  }

  #flush(): void {
    if (this.#handleFull !== undefined) {
      if (this.#queue.length > BEHIND_MESSAGES || this.#queueBytes > BEHIND_BYTES)
        this.#handleFull()
      return
    }
    if (this.#isDelivering) return

    // The loop also takes the events that listeners cause meanwhile.
    this.#isDelivering = true
    for (const event of this.#queue) this.#deliver(event)
    this.#isDelivering = false
    this.#queue = []
    this.#queueBytes = 0
    this.isActive = this.#handleFull !== undefined || this.#ofStartingPeers.size > 0
  }
}
