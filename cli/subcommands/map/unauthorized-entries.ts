// Shows "stranded" map entries, whose signers lack the right `write`, and rewrites the entries that
// the user confirms. Nodes that hold the map keep using stranded entries but do not replicate them,
// so a new or restored holder would have different contents.

import type { Command } from 'commander'
import { listNames, pluralize, sanitize } from '../../../src/base/wording.ts'
import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { type Lyre, TimeoutError, UsageError } from '../../../src/index.ts'
import { entryToJson, isInherited, viewMap } from '../../../src/json-lines/maps.ts'
import { devices } from '../../../src/libraries/devices/index.ts'
import {
  listMaps,
  MapError,
  type ReviewedEntry,
  type SharedMap,
} from '../../../src/libraries/maps/index.ts'
import { splitList } from '../../../src/node/options/flag-options.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { commaSeparated } from '../../shared/subcommand.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { Prompts } from '../../terminal/prompts.ts'
import { tableOfEntries } from './entry-table.ts'
import { writeAll } from './write-helpers.ts'

/** The flags of withDecision(). */
export interface DecisionSettings {
  readonly keepEntries?: readonly string[]
  readonly dropEntries?: readonly string[]
}

/** The options of a review. */
export interface Review extends DecisionSettings {
  /**
   * Prompts the user. If undefined, only the entries of replaced devices are rewritten, and other
   * entries are left alone.
   */
  readonly prompts: Prompts | undefined
  /** Default: all maps that peers have open. */
  readonly maps?: readonly string[] | undefined
  /** Whether to include entries that will become unauthorized once the device list is enforced. */
  readonly looksAhead?: boolean
}

const CHOICES = 'all, or MAP/KEY with commas; a * may stand at the end'

/** Adds --keep-entries and --drop-entries. */
export function withDecision(command: Command): Command {
  return command
    .option(
      '--keep-entries <keys>',
      `entries of maps whose writer has lost the right, to write again: ${CHOICES}`,
      commaSeparated(parseChoice),
    )
    .option('--drop-entries <keys>', 'those of the others to delete', commaSeparated(parseChoice))
}

function parseChoice(word: string): string {
  if (word === 'all' || word === '*') return '*'
  if (/^[^*]+\/([^*]+\*?|\*)$/.test(word)) return word
  throw new UsageError(`It has to be ${CHOICES}.`)
}

/** Lets `act` ask a person, and then stops reading the input. */
export async function withPrompts(
  io: ProcessIo,
  signal: AbortSignal,
  act: (prompts: Prompts) => Promise<number>,
): Promise<number> {
  const prompts = new Prompts(io, signal)
  try {
    return await act(prompts)
  } finally {
    prompts.close()
  }
}

/**
 * Reviews all maps after a change of the list.
 * @returns the exit code.
 */
export function reviewAfterChange(
  context: Visit,
  settings: DecisionSettings,
  io: ProcessIo,
): Promise<number> {
  return withPrompts(io, context.signal, (prompts) => reviewMaps(context, { ...settings, prompts }))
}

/**
 * Reviews one map at a time, because each may take much memory.
 * @returns the exit code: 1 if stranded entries remain, or may remain.
 */
export async function reviewMaps(context: Visit, review: Review): Promise<number> {
  const { lyre, signal, warn, printError } = context
  const names = review.maps ?? listMaps(lyre).map((map) => map.name)
  if (names.length === 0) {
    warn(
      `no present node keeps a map, so no entries were reviewed. If you use maps, run ${ownCommand()} map review when their holders are on`,
    )
  }
  let code = 0
  for (const name of names) {
    try {
      const { map, unruled } = await viewMap(lyre, name, { signal })
      if (!(await reviewMap(context, review, map, unruled).finally(() => map.close()))) code = 1
    } catch (error) {
      signal.throwIfAborted()
      if (!(error instanceof MapError || error instanceof TimeoutError)) throw error
      printError(sanitize(`the review of the map ${name} is not complete: ${error.message}`), [
        `repeat it with ${ownCommand()} map review`,
      ])
      code = 1
    }
  }
  return code
}

/** @returns whether no stranded entry remains. */
async function reviewMap(
  context: Visit,
  review: Review,
  map: SharedMap,
  found: readonly ReviewedEntry[],
): Promise<boolean> {
  const { lyre, signal, print, printJson, printError } = context
  if (!map.status().isCaughtUp) throw new MapError('no-holder', 'no holder has sent it', [])

  const list = devices(lyre).list()
  const isRevoked = ({ signer }: ReviewedEntry) => list.revoked.some(({ id }) => id === signer?.id)
  const name = sanitize(map.name)

  const inherited = new Set(found.filter((entry) => isInherited(list, map.name, entry)))
  if (inherited.size > 0) {
    await writeAll(map, [...inherited], signal)
    await map.synced({ signal })
    print(
      `Signed again for a replaced device: ${pluralize(inherited.size, 'key')} of the map ${name}.`,
    )
    printJson({ event: 'inherited', time: Date.now(), map: map.name, keys: keysOf([...inherited]) })
  }

  const others = found.filter((entry) => !inherited.has(entry))
  const entries = list.isEnforced || review.looksAhead ? others : others.filter(isRevoked)
  if (entries.length === 0 || review.prompts === undefined) return true

  printJson({
    event: 'stranded',
    time: Date.now(),
    map: map.name,
    entries: entries.map(entryToJson),
  })
  print(`No rule lets their writers write these keys of the map ${name}:`)
  print(tableOfEntries(entries))
  const decision = await decide(context, review, map.name, entries)
  const { keepEntries = [], dropEntries = [] } = decision

  // Act only on entries that are unchanged since they were shown, because an allowed writer may
  // have changed a key meanwhile.
  const shown = new Map(entries.map((entry) => [entry.key, versionOf(entry)]))
  const all = await map.review({ signal })
  const open = all.filter((entry) => !entry.isAllowed && shown.get(entry.key) === versionOf(entry))

  const misspelt = keepEntries.find((choice) => isMisspelt(choice, lyre, map.name, all))
  if (misspelt !== undefined) {
    printError(
      sanitize(`--keep-entries ${misspelt} names no key, so the map ${name} is unchanged`),
      [`correct it, and run ${ownCommand()} map review`],
    )
    return false
  }

  // Deletions are kept whatever the user decided. They are re-signed, because they would otherwise
  // not reach a holder that was offline.
  const isDecided = (decision.keepEntries ?? decision.dropEntries) !== undefined
  const isKept = ({ key, value }: ReviewedEntry) =>
    value === undefined ? isDecided : isChosen(keepEntries, map.name, key)
  const isDropped = (entry: ReviewedEntry) =>
    !isKept(entry) && isChosen(dropEntries, map.name, entry.key)
  const kept = open.filter(isKept)
  const dropped = open.filter(isDropped)
  const left = open.filter((entry) => !isKept(entry) && !isDropped(entry))

  if (kept.length + dropped.length > 0) {
    const deletions = dropped.map(({ key }) => ({ key, value: undefined }))
    await writeAll(map, [...kept, ...deletions], signal)
    await map.synced({ signal })
    const holders = sanitize(listNames(map.status().holders))
    print(`Written again: ${kept.length}. Deleted: ${dropped.length}. Saved on ${holders}.`)
  }

  const keys = { kept: keysOf(kept), dropped: keysOf(dropped), left: keysOf(left) }
  printJson({ reply: 'review', map: map.name, ...keys })
  if (left.length === 0) return true

  const hasDeletions = left.some(({ value }) => value === undefined)
  printError(
    `the map ${name} still has ${pluralize(left.length, 'such key')}. Holders use them, and do not pass them on`,
    [
      `decide with ${ownCommand()} map review, and its --keep-entries and --drop-entries`,
      ...(hasDeletions ? [`undo a deletion with ${ownCommand()} map set`] : []),
    ],
  )
  return false
}

/** Takes the decision from the flags, or else asks the user. */
async function decide(
  { warn }: Visit,
  review: Review,
  map: string,
  entries: readonly ReviewedEntry[],
): Promise<DecisionSettings> {
  const { keepEntries, dropEntries, prompts } = review
  if (keepEntries !== undefined || dropEntries !== undefined || !prompts?.isPerson) return review

  for (;;) {
    const answer = await prompts.ask('Which do you confirm? Type all, none, or keys with commas: ')
    const words = answer === 'none' ? [] : splitList(answer === 'all' ? '*' : answer)
    const choices = words.map((word) => `${map}/${word}`)

    const isUnknown = (choice: string) => !entries.some(({ key }) => isChosen([choice], map, key))
    const unknown = choices.findIndex(isUnknown)
    if (unknown >= 0) {
      warn(`"${sanitize(words[unknown] ?? '')}" is none of these keys`)
      continue
    }

    const hasOthers = entries.some(
      ({ key, value }) => value !== undefined && !isChosen(choices, map, key),
    )
    const drops = hasOthers && /^y(es)?$/i.test(await prompts.ask('Delete the others? (y/n) '))
    return { keepEntries: choices, dropEntries: drops ? ['*'] : [] }
  }
}

function keysOf(entries: readonly ReviewedEntry[]): string[] {
  return entries.map(({ key }) => key)
}

function isChosen(choices: readonly string[], map: string, key: string): boolean {
  const path = `${map}/${key}`
  return choices.some((one) =>
    one.endsWith('*') ? path.startsWith(one.slice(0, -1)) : one === path,
  )
}

/**
 * Detects a --keep-entries pattern that matches nothing. With --drop-entries, such a typo would
 * delete the entry that it was meant to keep.
 */
function isMisspelt(
  choice: string,
  lyre: Lyre,
  map: string,
  entries: readonly ReviewedEntry[],
): boolean {
  if (entries.some(({ key }) => isChosen([choice], map, key))) return false
  return !listMaps(lyre).some(({ name }) => name !== map && choice.startsWith(`${name}/`))
}

/**
 * A fingerprint that changes whenever the entry does. It includes the value, because a writer can
 * choose any timestamp.
 */
function versionOf({ signer, writtenAt, value }: ReviewedEntry): string {
  const data = value instanceof Uint8Array ? Buffer.from(value).toString('base64') : [value]
  return JSON.stringify([signer?.id, writtenAt, data])
}
