// Reports the shouts that a subscription of typedGroup() drops: as a warning, as a problem, and to
// a simulation.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { Frames } from '../../../protocol/zre/zre.ts'
import { captureSite } from '../../base/call-site.ts'
import { noteDroppedShout } from '../../base/failure-observer.ts'
import { warn } from '../../base/warn.ts'
import { listen } from '../events/library-listeners.ts'
import type { Lyre } from '../lyre.ts'
import { Problems } from '../warnings/problems.ts'
import { PASSING_MS, type WarningNode, Warnings } from '../warnings/warnings.ts'

/** All groups of a node share one rate limit. */
const warningsOfNodes = new WeakMap<Lyre, Warnings>()

/**
 * A problem lasts while the last shout of its sender was dropped, and for a while after that,
 * because valid and invalid shouts may alternate.
 */
export class DroppedShouts {
  readonly #group: string
  readonly #warnings: Warnings
  readonly #site = captureSite()
  /** The text of each lasting problem, by the name of the sender. */
  readonly #lasting = new Map<string, string>()
  readonly #stopListening: () => void

  constructor(lyre: Lyre, group: string) {
    this.#group = group
    this.#warnings =
      warningsOfNodes.get(lyre) ?? new Warnings(printingUnheard(lyre), Problems.of(lyre))
    warningsOfNodes.set(lyre, this.#warnings)
    this.#stopListening = listen(lyre, 'exit', ({ peer }) => this.letExpire(peer.name))
  }

  add({ name, uuid }: Peer, content: Frames, failure: string): void {
    const text = `a shout of ${name} to ${this.#group} is ignored, because ${failure}`
    this.#lasting.set(name, text)
    this.#warnings.raise('shout-invalid', text, { ...this.#about(name), peerUuid: uuid })
    noteDroppedShout({ text, content, site: this.#site })
  }

  /** A sender has sent a valid shout, or has exited. */
  letExpire(name: string): void {
    const text = this.#lasting.get(name)
    if (text === undefined) return
    this.#lasting.delete(name)
    this.#warnings.note('shout-invalid', text, { ...this.#about(name), lastsMs: PASSING_MS })
  }

  close(): void {
    this.#stopListening()
    for (const name of this.#lasting.keys()) this.letExpire(name)
  }

  #about(name: string): { topic: string; subject: string } {
    const subject = `${name} ${this.#group}`
    return { topic: subject, subject }
  }
}

/** The author of a program should see the loss without asking for the status. */
function printingUnheard(lyre: Lyre): WarningNode {
  return { clock: lyre.clock, emit: (_, warning) => warn(lyre, warning) }
}
