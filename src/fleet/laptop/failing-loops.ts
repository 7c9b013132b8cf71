// Finds the loops that a deploy has broken. An error in a round of every() crashes no program, so
// the probation passes. Only the end of a rollout can tell, because until then a loop may need a
// peer that still has the former version.

import type { PeerStatus } from '../../index.ts'
import type { Project } from '../../project/model.ts'
import { nodeNameOf } from '../../project/model.ts'
import type { Mesh } from './operator.ts'

export const LOOP_CODES: readonly string[] = ['round-failed', 'round-stuck']
/** A loop that has met a restarting peer gets this time for its next round. */
const RECOVERY_MS = 60_000
const POLL_MS = 200

/** Compares the loops of a project's programs before and after a deploy. */
export class FailingLoops {
  readonly #mesh: Mesh
  readonly #names: ReadonlySet<string>
  /** The nodes whose loops were not known to work before, as with an unplugged sensor. */
  #excused: readonly string[] = []

  constructor(mesh: Mesh, { machines }: Pick<Project, 'machines'>) {
    this.#mesh = mesh
    this.#names = new Set(
      machines.flatMap((machine) => machine.programs.map((one) => nodeNameOf(machine, one))),
    )
  }

  /** Call this before any machine changes. */
  async noteFormer(): Promise<void> {
    const isExcused = (one: PeerStatus): boolean => one.state === 'pending' || hasFailingLoop(one)
    this.#excused = await this.#watch(async (list) => namesOf(list().filter(isExcused)))
  }

  /** The names of the nodes in which a loop has begun to fail, and does not recover. */
  findBroken(): Promise<string[]> {
    const { network, pause, print } = this.#mesh
    return this.#watch(async (list) => {
      const broken = (): string[] =>
        namesOf(list().filter(hasFailingLoop)).filter((name) => !this.#excused.includes(name))
      if (broken().length > 0) print('a loop fails: waiting up to a minute for it to recover')

      const endAt = network.now + RECOVERY_MS
      while (broken().length > 0 && network.now < endAt) await pause(POLL_MS)
      return broken()
    })
  }

  /** Runs `act` once the programs have told their status. */
  async #watch(act: (list: () => PeerStatus[]) => Promise<string[]>): Promise<string[]> {
    const { lyre, signal } = this.#mesh
    const watch = lyre.watchStatus()
    try {
      await lyre.synced({ signal })
      return await act(() => watch.list().filter(({ peer }) => this.#names.has(peer.name)))
    } finally {
      watch.close()
    }
  }
}

function hasFailingLoop({ problems }: PeerStatus): boolean {
  return problems.some(({ code }) => LOOP_CODES.includes(code))
}

function namesOf(all: readonly PeerStatus[]): string[] {
  return all.map(({ peer }) => peer.name)
}
