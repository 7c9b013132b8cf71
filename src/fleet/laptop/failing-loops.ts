// Finds the loops that a deploy has broken. An error in a round of every() crashes no program, so
// the probation passes. Only the end of a rollout can tell, because until then a loop may need a
// peer that still has the former version.

import type { Peer, PeerStatus, StatusWatch } from '../../index.ts'
import { addressOf } from '../common/program-nodes.ts'
import { isVisitor } from '../common/visitor-headers.ts'
import type { Mesh } from './operator.ts'

export const LOOP_CODES: readonly string[] = ['round-failed', 'round-stuck']
/** A loop that has met a restarting peer gets this time for its next round. */
const RECOVERY_MS = 60_000
const POLL_MS = 200

/** The names of the nodes that are not known to work as well as before. */
export interface LoopFindings {
  /** One of their loops has begun to fail, and does not recover. */
  readonly broken: readonly string[]
  /** They have not told their status. */
  readonly silent: readonly string[]
}

/** Compares the loops of all programs before and after a deploy. */
export class FailingLoops {
  readonly #mesh: Mesh
  /** The loops that failed before, as with an unplugged sensor. */
  #excused: ReadonlySet<string> = new Set()

  constructor(mesh: Mesh) {
    this.#mesh = mesh
  }

  /** Call this before any machine changes. */
  async noteFormer(): Promise<void> {
    this.#excused = await this.#watch(
      async (watch) => new Set(watch.list().flatMap(failingLoopsOf)),
    )
  }

  /** Checks all nodes on the machines of these updaters, because programs may name themselves. */
  check(updaters: readonly Peer[]): Promise<LoopFindings> {
    const { network, pause, print } = this.#mesh
    const addresses = updaters.map(addressOf)

    return this.#watch(async (watch) => {
      const list = (): PeerStatus[] =>
        watch.list().filter(({ peer }) => addresses.includes(addressOf(peer)))
      // A command may end before it has answered.
      const awaited = namesOf(
        list().filter(({ peer, state }) => state === 'pending' && !isVisitor(peer)),
      )
      const find = (): LoopFindings => this.#judge(list(), awaited)
      if (find().broken.length > 0) print('a loop fails: waiting up to a minute for it to recover')

      const endAt = network.now + RECOVERY_MS
      while (!isClean(find()) && network.now < endAt) await pause(POLL_MS)
      return find()
    })
  }

  /** @param awaited stay silent until they answer, also if they expire. */
  #judge(all: readonly PeerStatus[], awaited: readonly string[]): LoopFindings {
    const isNew = (loop: string): boolean => !this.#excused.has(loop)
    const answered = namesOf(all.filter(({ state }) => state !== 'pending'))
    return {
      broken: namesOf(all.filter((one) => failingLoopsOf(one).some(isNew))),
      silent: awaited.filter((name) => !answered.includes(name)),
    }
  }

  /** Runs `act` once the nodes have had the time to tell their status. */
  async #watch<Result>(act: (watch: StatusWatch) => Promise<Result>): Promise<Result> {
    const { lyre, signal } = this.#mesh
    const watch = lyre.watchStatus()
    try {
      await lyre.synced({ signal })
      return await act(watch)
    } finally {
      watch.close()
    }
  }
}

/** A key for each failing loop, which stays the same after a restart. */
function failingLoopsOf({ peer, problems }: PeerStatus): string[] {
  return problems
    .filter(({ code }) => LOOP_CODES.includes(code))
    .map(({ subject }) => JSON.stringify([peer.name, subject]))
}

function isClean({ broken, silent }: LoopFindings): boolean {
  return broken.length + silent.length === 0
}

function namesOf(all: readonly PeerStatus[]): string[] {
  return all.map(({ peer }) => peer.name)
}
