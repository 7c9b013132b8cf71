// The warning `outsider`: a node was found that cannot talk with this one because of the network
// key.

import { NEVER } from '../../../protocol/base/time.ts'
import type { ConnectionId } from '../../../protocol/peers/peer/connection-states.ts'
import { createWarning } from '../../base/warn.ts'
import { ofOutsider } from '../diagnostics/findings/key-mismatches.ts'
import type { ConnectionNotice, NodePart } from '../node-part.ts'
import { isRefusalOfList, REFUSED_MS } from '../security/gate.ts'
import type { Membership, OutsiderKind } from '../security/membership.ts'
import type { Problems } from '../warnings/problems.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

/** The most addresses to warn of, because anybody can forge beacons from many addresses. */
const OUTSIDERS_MAX = 16
/** The delay keeps a short-lived command with the wrong key from raising a problem. */
const LASTING = { afterMs: 15_000, lastsMs: 10_000 }
const WORDS: Readonly<Record<OutsiderKind, string>> = {
  open: 'does not encrypt, and this node does',
  sealed: 'is in a sealed network, and this node is not',
  'other-key': 'has another network key than this node',
}

/** Warns of nodes that the network key keeps out, once for each address. */
export class KeyMismatchWarning implements NodePart {
  readonly #membership: Membership
  readonly #problems: Problems
  readonly #handlers: {
    readonly rearmTimer: () => void
    readonly warn: (warning: WarningEvent) => void
  }
  readonly #known = new Set<string>()
  /** Warnings for the next report(). */
  #waiting: WarningEvent[] = []

  constructor(
    { membership, problems }: { readonly membership: Membership; readonly problems: Problems },
    handlers: { readonly rearmTimer: () => void; readonly warn: (warning: WarningEvent) => void },
  ) {
    this.#membership = membership
    this.#problems = problems
    this.#handlers = handlers
  }

  start(): void {
    this.#known.clear()
  }

  /** A node at this address cannot talk with this one. */
  handleOutsider(kind: OutsiderKind, address: string): void {
    const key = `${kind} ${address}`
    const isNew = !this.#known.has(key)
    if (isNew && this.#known.size >= OUTSIDERS_MAX) return
    this.#known.add(key)
    const text = `the node at ${address} ${WORDS[kind]}`
    const cause = ofOutsider(kind, { seen: text, severity: 'warning' })
    const options = { subject: address, severity: 'warning', ...LASTING } as const
    this.#problems.raise(this, 'outsider', `${text}; ${cause.remedy}`, options)
    if (!isNew) return
    this.#waiting.push(createWarning('outsider', text, [cause]))
    this.#handlers.rearmTimer()
  }

  handleConnection(_: ConnectionId, change: ConnectionNotice): void {
    if (change.type !== 'refused' || change.address === undefined) return
    const { errorCode, reason, isKeyMismatch, address } = change
    if (isRefusalOfList(reason) && this.#membership.gate === undefined) this.#handleKeyOnly()
    if (isKeyMismatch || quotesKeyMismatch(reason)) this.handleOutsider('other-key', address)
    else if (errorCode === 'other-mechanism') {
      this.handleOutsider(this.#membership.isSealed ? 'open' : 'sealed', address)
    }
  }

  /**
   * Warns a refused node that has only the network key. A node with a device key has the list, and
   * knows why it is refused.
   */
  #handleKeyOnly(): void {
    const text =
      'the devices of this network refuse this node, because it has only the network key, and it obeys none of their rules. If the machine is a device, give the node the path of the key file or deviceKey (--device-key); otherwise an owner admits it with lyre pair --as NAME'
    this.#problems.raise(this, 'device-refused', text, { lastsMs: REFUSED_MS })
    if (this.#known.has('device')) return
    this.#known.add('device')
    this.#waiting.push(createWarning('device-refused', text))
    this.#handlers.rearmTimer()
  }

  pollTimeout(): number {
    return this.#waiting.length > 0 ? 0 : NEVER
  }

  report(): void {
    const warnings = this.#waiting
    this.#waiting = []
    for (const warning of warnings) this.#handlers.warn(warning)
  }
}

/** Whether a refusal is about the key. The ERROR of ZMTP has only a text, which names the rule. */
function quotesKeyMismatch(reason: string): boolean {
  return reason.includes('curve.md 4')
}
