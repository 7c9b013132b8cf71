// Collects the entries that one fetch could not write. A failed entry does not stop the others.

import { andMore } from '../../../../protocol/base/short-lists.ts'
import type { FailedEntry } from '../../../../protocol/files/fleet.ts'
import { codeOf, UsageError } from '../../kit.ts'
import { IncompleteFetchError } from '../errors.ts'
import { isWithin } from './name-checks.ts'

/** How many names a message lists. */
const NAMES_MAX = 5

const NO_RIGHTS = 'this user may not write it'
const NO_NAME = 'this disk does not allow its name'
const REASONS: ReadonlyMap<string, string> = new Map([
  ['EACCES', NO_RIGHTS],
  ['EPERM', NO_RIGHTS],
  ['EROFS', 'the disk is read-only'],
  ['ENAMETOOLONG', 'its name is too long for this disk'],
  ['EINVAL', NO_NAME],
  ['EILSEQ', NO_NAME],
  ['EFBIG', 'it is too large for this disk'],
  ['EIO', 'the disk reports an error'],
])

/** The failure reason when an untracked or modified entry occupies the path. */
export const IN_THE_WAY = 'something else is in the way'

/**
 * Retries an operation while the disk is full. It throws the disk-full error only if the fetch is
 * aborted.
 */
export type RetryWhileFull = (act: () => Promise<unknown>) => Promise<void>

/** Whether an error means that the disk or the quota is full. */
export function isFull(error: unknown): boolean {
  return codeOf(error) === 'ENOSPC' || codeOf(error) === 'EDQUOT'
}

/** Whether an error affects only one entry, so that the rest of the fetch can continue. */
export function concernsEntry(error: unknown): boolean {
  return (
    error instanceof UsageError ||
    (/^(E(?!RR_)|UNKNOWN)/.test(`${codeOf(error)}`) && !isFull(error))
  )
}

/** Collects what fails, entry by entry. */
export class Failures {
  readonly #reasons = new Map<string, string>()
  readonly #retryWhileFull: RetryWhileFull
  #firstError: unknown

  constructor(retryWhileFull: RetryWhileFull) {
    this.#retryWhileFull = retryWhileFull
  }

  get isEmpty(): boolean {
    return this.#reasons.size === 0
  }

  /** Whether an entry or one of its parent folders has failed. */
  has(name: string): boolean {
    return !this.isEmpty && isWithin(name, this.#reasons)
  }

  /**
   * Marks an entry as failed.
   * @param why a reason or an error. Only the first one for each entry is kept.
   */
  add(name: string, why: unknown): void {
    if (this.#reasons.has(name)) return
    if (typeof why !== 'string') this.#firstError ??= why
    this.#reasons.set(name, typeof why === 'string' ? why : reasonOf(why))
  }

  /**
   * Runs `act` for an entry that has not failed yet. A disk error marks the entry as failed, and a
   * full disk causes retries.
   */
  async attempt(name: string, act: () => Promise<unknown>): Promise<void> {
    if (this.has(name)) return
    try {
      await this.#retryWhileFull(act)
    } catch (error) {
      if (!concernsEntry(error)) throw error
      this.add(name, error)
    }
  }

  /**
   * @param names all entries of the offer.
   * @throws IncompleteFetchError if any entry has failed.
   */
  check(folder: string, names: Iterable<string>): void {
    if (this.isEmpty) return
    const entries = [...this.#reasons].map(([name, reason]) => ({ name, reason }))
    for (const name of names) {
      if (this.#reasons.has(name) || !this.has(name)) continue
      entries.push({ name, reason: 'its folder could not be written' })
    }
    const list = listOf(entries, ({ name, reason }) => `${name} (${reason})`)
    const message = `could not write into ${folder}: ${list}. The rest has arrived: remove the cause, then fetch again`
    throw new IncompleteFetchError(message, entries, this.#firstError)
  }
}

/**
 * Creates the error for a fetch that wrote nothing, because the user's own entries occupy these
 * names.
 */
export function inTheWay(folder: string, names: readonly string[]): IncompleteFetchError {
  const entries = [...names].sort().map((name) => ({ name, reason: IN_THE_WAY }))
  const list = listOf(entries, ({ name }) => name)
  const remedy =
    'Choose another folder, or set overwrite (--overwrite), which replaces a file, and a link by a link'
  const message = `${folder} has other files with these names: ${list}. ${remedy}`
  return new IncompleteFetchError(message, entries)
}

function listOf(entries: readonly FailedEntry[], format: (entry: FailedEntry) => string): string {
  return entries.slice(0, NAMES_MAX).map(format).join(', ') + andMore(entries.length - NAMES_MAX)
}

/**
 * Describes an error without the system's message, which contains a local path, because reasons are
 * also sent to the publisher.
 */
function reasonOf(error: unknown): string {
  if (error instanceof UsageError) return error.message
  const code = String(codeOf(error))
  return `${REASONS.get(code) ?? 'the disk refuses it'}: ${code}`
}
