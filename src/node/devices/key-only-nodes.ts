// Remembers the nodes of the last day that had only the network key, so that `lyre devices enforce`
// can name those that are offline.

import { isLoopback } from '../../../protocol/base/addresses.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { listFirst } from '../../../protocol/base/short-lists.ts'
import { hostOf } from '../../../protocol/peers/dialling/discovery-progress.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import type { PeerChange } from '../node-part.ts'
import type { PublicNode } from '../public-node.ts'
import { Warnings } from '../warnings/warnings.ts'
import type { DeviceGate } from './device-gate.ts'
import { Rights } from './rights.ts'

const DAY_MS = 86_400_000
const NODES_MAX = 1_024
const NAMES_MAX = 10

/** The peers without a device key that one node has met. */
export class KeyOnlyNodes {
  readonly #lyre: PublicNode
  readonly #gate: DeviceGate
  readonly #warnings: Warnings
  /** When each key-only node left, keyed by labelOf(). Undefined while the node is present. */
  readonly #leftAt = new RecentMap<string, number | undefined>(NODES_MAX)

  constructor(lyre: PublicNode, gate: DeviceGate) {
    this.#lyre = lyre
    this.#gate = gate
    this.#warnings = new Warnings(lyre)
  }

  handlePeer({ type, peer }: PeerChange): void {
    if (type !== 'enter' && type !== 'exit') return
    const label = labelOf(peer)
    if (peer.device !== undefined) {
      if (type === 'exit' || !this.#handlePaired(peer)) return
    } else if (type === 'enter') this.#leftAt.set(label, undefined)
    else if (this.#leftAt.has(label)) this.#leftAt.set(label, this.#lyre.clock.now())
    this.report()
    const isPaired = this.#leftAt.size === 0 && this.#lyre.peers().every(({ device }) => device)
    if (isPaired) Rights.of(this.#lyre).forgetKeyOnly()
  }

  /**
   * Reports the key-only nodes that have left. `lyre devices enforce` sees the present ones itself.
   */
  report(): void {
    const { effectiveRights } = this.#gate
    const now = this.#lyre.clock.now()
    const gone: string[] = []
    let endAt = now
    for (const [label, at] of [...this.#leftAt]) {
      if (at === undefined) continue
      if (now - at >= DAY_MS) this.#leftAt.delete(label)
      else gone.push(label)
      endAt = Math.max(endAt, at + DAY_MS)
    }
    if (
      gone.length === 0 ||
      effectiveRights.isEnforced ||
      effectiveRights.allows(undefined, 'join', '')
    ) {
      this.#warnings.end('would-refuse')
      return
    }
    const text = `after lyre devices enforce, nodes that had only the network key in the last day would be locked out: ${listFirst(gone.sort(), NAMES_MAX)}. Pair their machines and start them once, or run lyre allow key-only join`
    this.#warnings.note('would-refuse', text, {
      subject: 'key-only',
      topic: 'key-only nodes',
      severity: 'warning',
      lastsMs: endAt - now,
    })
  }

  clear(): void {
    this.#leftAt.clear()
    this.#warnings.end('would-refuse')
  }

  /**
   * Forgets a node that is back with a device key.
   * @returns whether it was known. Programs on this machine can have different keys.
   */
  #handlePaired(peer: Peer): boolean {
    const host = hostOf(peer.endpoint)
    const labels = [isNameless(peer) ? [] : peer.name, isLoopback(host) ? [] : labelAt(host)].flat()
    const known = labels.filter((label) => this.#leftAt.has(label))
    for (const label of known) this.#leftAt.delete(label)
    return known.length > 0
  }
}

/** A label for a peer that stays the same when its program restarts. */
function labelOf(peer: Peer): string {
  return isNameless(peer) ? labelAt(hostOf(peer.endpoint)) : peer.name
}

function labelAt(host: string): string {
  return `a node at ${host}`
}

function isNameless({ name, uuid }: Peer): boolean {
  return name === uuid.slice(0, 6)
}
