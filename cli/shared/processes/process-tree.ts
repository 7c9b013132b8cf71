// A command and all its descendants, including those that have left its process group, as under
// timeout, `set -m` or setsid.

import { randomBytes } from 'node:crypto'
import { HAS_GROUPS, signalGroup } from './process-group.ts'
import { listProcesses, type ProcessRow } from './process-table.ts'

/** The longest time between SIGTERM and SIGKILL. `lyre` itself exits 5 s after a signal. */
export const GRACE_MS = 3_000
/** As in a shell, a program that a signal has killed exits with this plus the signal's number. */
export const SIGNALLED = 128
/** Killing is repeated up to this many times, because processes can fork during a round. */
const KILL_ROUNDS_MAX = 20

/**
 * A random name for the environment variable that marks the processes of one run. A nested
 * `lyre leader run` adds its own.
 */
export function createMarker(): string {
  return `LYRE_RUN_${randomBytes(8).toString('hex').toUpperCase()}`
}

/**
 * Whether a string came from createMarker(). Any other string could match the environment of
 * unrelated processes.
 */
export function isMarker(text: string): boolean {
  return /^LYRE_RUN_[\dA-F]{16}$/.test(text)
}

/** The processes of one run of a command. */
export class ProcessTree {
  readonly #pid: number
  readonly #marker: string
  /** The ids of the processes that were found before. Their parents may have ended meanwhile. */
  readonly #known = new Set<string>()

  /**
   * @param pid the pid of the command, which is a session leader.
   * @param marker the name of an environment variable that only this run has.
   */
  constructor(pid: number, marker: string) {
    this.#pid = pid
    this.#marker = marker
  }

  /** Whether any of its processes lives. */
  isAlive(): boolean {
    const members = this.#members()
    return members === undefined ? signalGroup(this.#pid, 0) : members.length > 0
  }

  /** Sends a signal to each process once. */
  terminate(name: NodeJS.Signals = 'SIGTERM'): void {
    const members = this.#members() ?? []
    signalGroup(this.#pid, name)
    for (const { pid, group } of members) if (group !== this.#pid) signal(pid, name)
  }

  /**
   * Sends SIGKILL to all processes. It does not wait, because a killed process runs no more code,
   * even if it hangs in the kernel.
   * @returns the pids that survive, because they belong to another user.
   */
  kill(): number[] {
    const tried = new Set<string>()
    const refused: number[] = []
    for (let round = 0; round < KILL_ROUNDS_MAX; round++) {
      const fresh = (this.#members() ?? []).filter(({ id }) => !tried.has(id))
      if (round === 0) signalGroup(this.#pid, 'SIGKILL')
      if (fresh.length === 0) break
      for (const { pid, id } of fresh) {
        tried.add(id)
        if (!signal(pid, 'SIGKILL')) refused.push(pid)
      }
    }
    return refused
  }

  /**
   * @returns undefined if the system cannot list processes. On Windows, signalGroup() finds the
   *   descendants instead.
   */
  #members(): ProcessRow[] | undefined {
    const rows = HAS_GROUPS ? listProcesses() : undefined
    if (rows === undefined) return undefined
    const isMember = (row: ProcessRow) =>
      (row.session ?? row.group) === this.#pid ||
      this.#known.has(row.id) ||
      row.hasInEnvironment(this.#marker)
    const members = new Set(rows.filter(isMember))
    for (const { pid, id } of members) {
      this.#known.add(id)
      for (const row of rows) if (row.parent === pid) members.add(row)
    }
    return [...members]
  }
}

/** @returns false if the process belongs to another user. */
function signal(pid: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, name)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EPERM'
  }
}
