// Detects crash loops (`peer-restarting`). A program that a service manager keeps restarting would
// otherwise mostly look healthy.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { ID_HEADER } from '../../../protocol/zre/zre.ts'
import type { Problems } from '../warnings/problems.ts'
import { ownedId } from './peer-identity.ts'

/** This many restarts after a crash, within this time, count as a crash loop. */
const RESTARTS_MAX = 3
const RESTARTS_MS = 600_000
/**
 * A crash loop is over once the program has run for this multiple of its previous run time, and for
 * at least a minute.
 */
const LIVES_FACTOR = 2
const RUNNING_MS_MIN = 60_000
const NODES_MAX = 256

/** Counts the restarts of the peers of one node. */
export class CrashLoops {
  readonly #problems: Problems
  /** Restart times, oldest first, keyed by stable id and device, or else by name. */
  readonly #restartAts = new RecentMap<string, readonly number[]>(NODES_MAX)

  constructor(problems: Problems) {
    this.#problems = problems
  }

  /** A peer has replaced one that vanished without a goodbye. */
  handleReturn(
    previous: {
      readonly uuid: Uuid | undefined
      readonly id: string | undefined
      readonly device?: string | undefined
    },
    { uuid, name, headers, device }: Peer,
    now: number,
  ): void {
    if (uuid === previous.uuid) return

    const id = headers[ID_HEADER]
    const topic = id === undefined ? name : ownedId(id, device?.id)
    // A container may have a new state folder after each start.
    const previousTopic = previous.id === undefined ? name : ownedId(previous.id, previous.device)

    const before = this.#restartAts.get(previousTopic) ?? []
    const ats = [...before.filter((at) => now - at < RESTARTS_MS), now]
    this.#restartAts.set(topic, ats.slice(-RESTARTS_MAX))
    if (ats.length < RESTARTS_MAX) return

    const lifeMs = now - (ats.at(-2) as number)
    const text = `${name} crashes and starts again and again: look at its log`
    this.#problems.raise(this, 'peer-restarting', text, {
      subject: name,
      severity: id === undefined ? 'warning' : 'problem',
      lastsMs: Math.max(RUNNING_MS_MIN, LIVES_FACTOR * lifeMs),
    })
  }

  clear(): void {
    this.#restartAts.clear()
    this.#problems.clear(this)
  }
}
