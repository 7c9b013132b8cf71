// Reports delivery problems: sessions with peers that are stalled (`Jam`), and messages that were
// dropped without an event.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { Trace } from '../../../protocol/peers/effects.ts'
import type { StalledSession } from '../../../protocol/peers/liveness/stalled-sessions.ts'
import { isPerson } from '../../../protocol/zre/zre.ts'
import { createWarning } from '../../base/warn.ts'
import type { NodePart, PeerChange } from '../node-part.ts'
import type { Problems } from '../warnings/problems.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

const NAMES_MAX = 1_024

const CAUSES: Readonly<Record<StalledSession['cause'], string>> = {
  stalls:
    'new connections succeed and then stall, so large packets probably vanish: check the MTU of tunnels and switches on the way. If the link is overloaded or often pauses, raise evasiveTimeoutMs and the other timeouts',
  breaks:
    'each connection breaks before the message ends: send smaller messages, or share a file, which goes on after a break',
}

/** The delivery problems of one node. */
export class DeliveryProblems implements NodePart {
  readonly #problems: Problems
  readonly #stalls: () => StalledSession[]
  readonly #warn: (warning: WarningEvent) => void
  #topics: readonly string[] = []
  /**
   * The names of exited peers, kept to report their queued messages, which are only dropped later.
   */
  readonly #names = new RecentMap<Uuid, string>(NAMES_MAX)

  constructor(
    problems: Problems,
    stalls: () => StalledSession[],
    warn: (warning: WarningEvent) => void,
  ) {
    this.#problems = problems
    this.#stalls = stalls
    this.#warn = warn
  }

  stop(): void {
    this.#topics = []
    this.#names.clear()
    this.#problems.clear(this)
  }

  handlePeer(event: PeerChange): void {
    if (event.type !== 'exit') return
    const { uuid, name } = event.peer
    this.#names.set(uuid, name)
    if (event.cause !== 'limit') return
    const textOf = (count: number) =>
      `${count} messages to ${name} were dropped, because it read too slowly: wait for drained(), or set overflow`
    const severity = isPerson(event.peer) ? 'warning' : 'problem'
    this.#problems.lose('peer-too-slow', event.lost, textOf, { subject: name, severity })
  }

  handleTrace({ type, uuid = '', count = 0 }: Trace): void {
    const name = type === 'lost' && count > 0 ? this.#names.get(uuid) : undefined
    if (name === undefined) return
    const textOf = (sum: number) =>
      `${sum} messages to ${name} were dropped, because it did not come back: use a feed for messages that have to wait`
    this.#problems.lose('messages-lost', count, textOf, { subject: name, severity: 'warning' })
  }

  /**
   * Raises `contact-stuck` for stalled sessions. The node calls this at least once a second while
   * it has peers.
   */
  report(): void {
    const stalls = this.#stalls()
    const before = this.#topics
    if (stalls.length + before.length === 0) return
    this.#topics = stalls.map(topicOf)
    this.#problems.keep(this, 'contact-stuck', this.#topics)
    for (const stall of stalls) {
      const { peer, direction, cause } = stall
      const text = `messages ${direction === 'out' ? 'to' : 'from'} ${peer.name} do not arrive; ${CAUSES[cause]}`
      const topic = topicOf(stall)
      this.#problems.raise(this, 'contact-stuck', text, { subject: peer.name, topic })
      if (!before.includes(topic)) this.#warn(createWarning('contact-stuck', text))
    }
  }
}

function topicOf({ peer, direction }: StalledSession): string {
  return `${direction} ${peer.uuid}`
}
