// The problems `peer-missing` and `peer-restarting`. A node that has crashed cannot say so, and its peers do that for it.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { RecentMap } from '../../protocol/base/recent-map.ts'
import type { ExitCause, Peer } from '../../protocol/peers/peer-record.ts'
import { ID_HEADER } from '../../protocol/zre/zre.ts'
import type { NodePart, PeerChange } from '../base/part.ts'
import { LOSS_MS, type Problems } from '../base/problems.ts'

/** A service manager starts a program again within this time. */
const MISSING_AFTER_MS = 10_000
/** So many new starts after a crash within this time are a loop. */
const [RESTARTS_MAX, RESTARTS_MS] = [3, 600_000]
/** A loop is over if its program has run for this multiple of its last life, and at least a minute. */
const [LIVES_FACTOR, RUNNING_MS_MIN] = [2, 60_000]
const NAMES_MAX = 256

const CAUSES: Partial<Readonly<Record<ExitCause, string>>> = {
  expired: 'has fallen silent without a goodbye: check its power and its network',
  link: 'has ended without a goodbye: check whether its program has crashed',
}

/** What is known of the crashes of the nodes with one name. */
interface Crashes {
  /** The node that has last exited without a goodbye. Undefined once it or another one has entered. */
  uuid: Uuid | undefined
  /** When it was started again, the last time last. */
  restartAts: readonly number[]
}

/** Watches the peers that have a name of their own. */
export class MissingPeers implements NodePart {
  readonly #problems: Problems
  readonly #peers: () => Peer[]
  readonly #crashes = new RecentMap<string, Crashes>(NAMES_MAX)

  constructor(problems: Problems, peers: () => Peer[]) {
    this.#problems = problems
    this.#peers = peers
  }

  stop(): void {
    this.#crashes.clear()
    this.#problems.clear(this)
  }

  handlePeer(event: PeerChange, now: number): void {
    const { name, uuid } = event.peer
    // A node without a name has another one after each start.
    if (uuid.startsWith(name.toLowerCase())) return
    if (event.type === 'enter') this.#handleEnter(event.peer, now)
    else if (event.type === 'exit') this.#handleExit(event.peer, event.cause, now)
  }

  #handleExit(peer: Peer, cause: ExitCause, now: number): void {
    const { name, uuid, headers } = peer
    const reason = CAUSES[cause]
    if (reason === undefined && cause !== 'restart') return
    this.#crashes.set(name, { uuid, restartAts: this.#crashes.get(name)?.restartAts ?? [] })
    const id = headers[ID_HEADER]
    const successor = this.#peers().find((other) => other.name === name)
    if (successor !== undefined) {
      if (id !== undefined && successor.headers[ID_HEADER] === id) this.#handleEnter(successor, now)
      return
    }
    if (reason === undefined) return
    this.#problems.raise(this, 'peer-missing', `${name} ${reason}`, {
      subject: name,
      severity: severityOf(peer),
      afterMs: MISSING_AFTER_MS,
      lastsMs: LOSS_MS,
    })
  }

  #handleEnter(peer: Peer, now: number): void {
    const { name } = peer
    this.#problems.clear(this, 'peer-missing', name)
    const crashes = this.#crashes.get(name)
    if (crashes?.uuid === undefined) return
    const isRestart = crashes.uuid !== peer.uuid
    crashes.uuid = undefined
    if (!isRestart) return
    const ats = [...crashes.restartAts.filter((at) => now - at < RESTARTS_MS), now]
    crashes.restartAts = ats.slice(-RESTARTS_MAX)
    if (ats.length < RESTARTS_MAX) return
    const lifeMs = now - (ats.at(-2) as number)
    const text = `${name} crashes and starts again and again: look at its log`
    this.#problems.raise(this, 'peer-restarting', text, {
      subject: name,
      severity: severityOf(peer),
      lastsMs: Math.max(RUNNING_MS_MIN, LIVES_FACTOR * lifeMs),
    })
  }
}

/** A node with a state folder is installed. Others may be laptops. */
function severityOf({ headers }: Peer): 'problem' | 'warning' {
  return Object.hasOwn(headers, ID_HEADER) ? 'problem' : 'warning'
}
