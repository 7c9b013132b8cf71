// Decides which changes of a lost owner a recovery drops, from the words that a person has typed.

import { UsageError } from '../../../src/index.ts'
import type { LostChange } from '../../../src/libraries/devices/index.ts'

export const ID_DIGITS = 8
/** Maps each keyword of --drop and --keep to the kinds of changes that it selects. */
const KINDS: ReadonlyMap<string, readonly LostChange['kind'][]> = new Map([
  ['none', []],
  ['grants', ['grant']],
  ['rules', ['rules']],
  ['revocations', ['revocation', 'replacement']],
  ['all', ['grant', 'rules', 'revocation', 'replacement', 'unknown']],
])
export const CHOICES = `ids or names with commas, or ${[...KINDS.keys()].join(', ')}`

/**
 * The ids of the changes to drop. While a grant with its name stays, only its id drops a
 * replacement, because the old card would return beside its successor.
 * @param kept the ids of the exceptions.
 * @throws as idsOf().
 */
export function droppedOf(
  changes: readonly LostChange[],
  words: readonly string[],
  kept: readonly string[],
): string[] {
  const selected = new Set(idsOf(changes, words).filter((id) => !kept.includes(id)))
  const grants = changes.filter(({ id, kind }) => kind === 'grant' && !selected.has(id))
  for (const { id, kind, name } of changes) {
    const hasSuccessor = kind === 'replacement' && grants.some((grant) => grant.name === name)
    if (hasSuccessor && !words.some((word) => isIdOf(id, word))) selected.delete(id)
  }
  return [...selected]
}

/** Lines that say which devices return, and which replaced ones do not. */
export function describeReturns(changes: readonly LostChange[], drop: readonly string[]): string[] {
  const lockouts = changes.filter(({ device }) => device !== undefined)
  const staying = lockouts.filter(({ id }) => !drop.includes(id))
  const back = lockouts.filter(({ device }) => staying.every((one) => one.device !== device))
  const replacements = staying.filter(({ kind }) => kind === 'replacement')

  const lines: string[] = []
  if (back.length > 0) {
    const names = [...new Set(back.map(({ name }) => name))].join(', ')
    lines.push(
      `No longer revoked: ${names}. If you have revoked one of them yourself, do that again now.`,
    )
  }
  if (replacements.length > 0) {
    const each = replacements.map(({ id, name }) => `${name} (change ${id.slice(0, ID_DIGITS)})`)
    lines.push(
      `Replaced cards stay locked out: ${each.join(', ')}. If you did not replace one, recover again, and give --drop the ids of that change and of the one that admits its successor.`,
    )
  }
  return lines
}

/** @throws UsageError if a word names no change, or several. */
export function idsOf(changes: readonly LostChange[], words: readonly string[]): string[] {
  return words.flatMap((word) => {
    const kinds = KINDS.get(word)
    const found = changes.filter(({ id, kind }) => kinds?.includes(kind) ?? isIdOf(id, word))
    if (kinds !== undefined || found.length === 1) return found.map(({ id }) => id)
    const named = changes.filter(({ name }) => name === word)
    if (named.length > 0) return named.map(({ id }) => id)
    throw new UsageError(`${word} is not the id or the name of a change: use ${CHOICES}`)
  })
}

function isIdOf(id: string, word: string): boolean {
  return word.length >= ID_DIGITS && id.startsWith(word)
}
