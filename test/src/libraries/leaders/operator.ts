// What an operator does to the machines of pump.scenario.ts during the storm.

import { voteFilesOf } from '../../../../protocol/leaders/vote-format.ts'

/**
 * One name is added or removed at a time, as the guide says. In the end, `spare` has replaced
 * `nas`.
 */
const LISTS = [
  ['pi-1', 'pi-2', 'nas'],
  ['pi-1', 'pi-2', 'nas', 'spare'],
  ['pi-1', 'pi-2', 'spare'],
]
const MACHINES = LISTS[1]
/** The node runs already, so only these are as on a new card. */
const FOLDERS = ['state/leaders', 'state/fences']
const FILES = voteFilesOf('pump').map((name) => `state/leaders/${name}`)

/**
 * Call it in the function of the scenario. Some operators change the list, and some change cards.
 */
export function createOperator() {
  const changesList = Math.random() < 0.5
  const changesCards = Math.random() < 0.5
  /** By machine: the index of its list. */
  const steps = new Map(MACHINES.map((name) => [name, 0]))
  const backups = new Map()
  const done = { cardCount: 0, isListReplaced: false }

  /** Runs `takePart(options)` with the list of a machine, and again after each change. */
  async function configure({ lyre, name, calm }, takePart) {
    let changed = new AbortController()
    lyre.every(2_000, () => {
      const step = steps.get(name)
      const least = Math.min(...steps.values())
      // A change that has begun is finished after the storm.
      const hasBegun = Math.max(...steps.values()) > least
      const isDue = calm() ? hasBegun : changesList && Math.random() < 0.3
      if (!isDue || step > least || step === LISTS.length - 1 || changed.signal.aborted) return
      changed.abort()
    })
    for (;;) {
      await takePart({ voters: LISTS[steps.get(name)], signal: changed.signal })
      if (!changed.signal.aborted) continue
      steps.set(name, steps.get(name) + 1)
      done.isListReplaced = Math.min(...steps.values()) === LISTS.length - 1
      changed = new AbortController()
    }
  }

  /**
   * Call it before the node starts. A machine that was down may come back with a new card, or with
   * the votes of a backup.
   */
  async function prepareCard({ lyre, disk, name, restarts }) {
    if (!changesCards) return
    const backUp = async () => backups.set(name, await disk.readFile(FILES[0]))
    lyre.clock.schedule(Math.random() * 20_000, () => void backUp().catch(() => {}))
    if (restarts === 0 || Math.random() < 0.3) return
    done.cardCount++
    const backup = Math.random() < 0.5 ? backups.get(name) : undefined
    const changes =
      backup === undefined
        ? FOLDERS.map((path) => disk.rm(path, { recursive: true, force: true }))
        : FILES.map((path) => disk.writeFile(path, backup))
    // The card may be full or read-only.
    await Promise.allSettled(changes)
  }

  /** The newest list that a machine has. */
  const currentVoters = () => LISTS[Math.max(...steps.values())]

  return { configure, prepareCard, currentVoters, done }
}
