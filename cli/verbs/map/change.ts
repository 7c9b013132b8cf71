// `lyre map set` and `lyre map delete`: change a key, and say which holders have saved that.

import type { Command } from 'commander'
import { UsageError } from '../../../src/index.ts'
import { valueToJson } from '../../../src/json/data.ts'
import { valueFromJson } from '../../../src/json/json.ts'
import { strandedOf } from '../../../src/json/maps.ts'
import { parseData } from '../../../src/json/typed-data.ts'
import { MapTimeoutError, type SharedMap } from '../../../src/libraries/maps/index.ts'
import {
  formatDuration,
  parseDuration,
  parsePatience,
  parseText,
  USER_NAME,
} from '../../shared/flags.ts'
import { defaultName } from '../../shared/person.ts'
import type { Surroundings } from '../../shared/surroundings.ts'
import { commaSeparated, createFlag, type Verb } from '../../shared/verb.ts'
import { unlessAborted, type Visit } from '../../shared/visit.ts'
import { formatAge, listNames, showValue } from '../../shared/words.ts'
import { clean } from '../../terminal/controls.ts'
import { readLines } from '../../terminal/lines.ts'
import {
  PREFIX,
  reachMap,
  type SearchSettings,
  visitMaps,
  withoutState,
  withSearch,
} from './holders.ts'

/** The flags of both verbs. */
interface ChangeSettings extends SearchSettings {
  readonly confirm?: readonly string[]
  /** Milliseconds. */
  readonly timeout?: number
  /** Milliseconds. Infinity: never. */
  readonly expires?: number
}

/** The change of one key. */
interface Change {
  readonly map: string
  readonly key: string
  /** Undefined deletes the key. */
  readonly value: unknown
}

const TIMEOUT_MS = 30_000
/** A value has 64 KiB, and its JSON may be indented. */
const INPUT_LENGTH_MAX = 1_048_576
const SHOWN_LENGTH_MAX = 200
const ENDING = `It ends with 0 when all present holders have the change on their disks, or all
that --confirm names. The others get it from the first holder that they meet.`

/** Adds the flags of `lyre map set`, and what it does. */
export function declareSet(verb: Verb): void {
  withKey(verb).argument('<value>', 'JSON, or else a string; - reads it from standard input')
  const expires = createFlag(
    '--expires <duration>',
    'delete the key after this time, or never',
    PREFIX,
  )
  withConfirmation(verb.addOption(expires.argParser(parseExpiry))).addHelpText(
    'after',
    `
${ENDING}
cmd.exe and PowerShell remove the double quotes of JSON: pass it as input.

Examples:
  lyre map set greenhouse dry 40
  lyre map set doors card/17 Ada --expires 24h --confirm door-1,door-2
  lyre map set heating plan - < plan.json`,
  )
  verb.performs(set)
}

/** Adds the flags of `lyre map delete`, and what it does. */
export function declareDelete(verb: Verb): void {
  withConfirmation(withKey(verb)).addHelpText(
    'after',
    `\n${ENDING}\n\nExample:\n  lyre map delete doors card/9 --confirm door-1,door-2`,
  )
  verb.performs(remove)
}

function withKey(verb: Command): Command {
  return verb
    .argument('<map>', 'the name of the map', parseText)
    .argument('<key>', 'such as card/17', parseKey)
}

function withConfirmation(verb: Command): Command {
  const confirm = createFlag(
    '--confirm <nodes>',
    'holders that have to save it, with commas',
    PREFIX,
  )
  const what = `how long to wait after the first (default ${TIMEOUT_MS / 1_000}s)`
  verb
    .addOption(confirm.argParser(commaSeparated(parseText)))
    .addOption(createFlag('--timeout <duration>', what, PREFIX).argParser(parsePatience))
  return withSearch(verb, USER_NAME)
}

function parseKey(text: string): string {
  if (/[*\p{Cc}]/u.test(text)) {
    throw new UsageError('It has to be one key, without * and control characters.')
  }
  return parseText(text)
}

function parseExpiry(text: string): number {
  if (text === 'never') return Number.POSITIVE_INFINITY
  const ms = parseDuration(text)
  if (ms >= 1 && ms <= parseDuration('876000h')) return ms
  throw new UsageError('It has to be from 1ms to 876000h, or never.')
}

function set(
  settings: ChangeSettings,
  surroundings: Surroundings,
  map: string,
  key: string,
  word: string,
): Promise<number> {
  return visitAsWriter(settings, surroundings, async (stage) => {
    const text = word === '-' ? await readInput(surroundings, stage.signal) : word
    const { value, warning } = parseData(text, stage.lyre.limits.jsonBytesMax)
    if (warning !== undefined) stage.warn(`the value ${warning}`)
    return change(stage, settings, { map, key, value: valueFromJson(value) })
  })
}

function remove(
  settings: ChangeSettings,
  surroundings: Surroundings,
  map: string,
  key: string,
): Promise<number> {
  return visitAsWriter(settings, surroundings, (stage) =>
    change(stage, settings, { map, key, value: undefined }),
  )
}

function visitAsWriter(
  settings: ChangeSettings,
  surroundings: Surroundings,
  act: (stage: Visit) => Promise<number>,
): Promise<number> {
  const { name = defaultName() } = settings
  return visitMaps({ ...withoutState(settings), name }, surroundings, act)
}

/** @throws UsageError if it is empty, too long or no text. */
async function readInput({ input }: Surroundings, signal: AbortSignal): Promise<string> {
  const read = async (): Promise<string> => {
    let text = ''
    for await (const lines of readLines(input, INPUT_LENGTH_MAX)) {
      for (const line of lines) {
        if (typeof line !== 'string') throw new UsageError(`standard input: ${line.message}`)
        text += `${line}\n`
      }
      if (text.length > INPUT_LENGTH_MAX)
        throw new UsageError('standard input is too long for a value')
    }
    return text.slice(0, -1)
  }
  const text = await unlessAborted(read(), signal).finally(() => input.destroy())
  signal.throwIfAborted()
  if (!text?.trim()) throw new UsageError('standard input is empty, so nothing was written')
  return text
}

async function change(
  stage: Visit,
  settings: ChangeSettings,
  { map: name, key, value }: Change,
): Promise<number> {
  const { signal, say, tell, warn, complain } = stage
  const { confirm: nodes, timeout: timeoutMs = TIMEOUT_MS, expires: expiresMs } = settings
  const { map, unruled } = await reachMap(stage, name, settings.wait)
  const [[entry], [stranded]] = [map.entries(key), strandedOf(unruled, key)]
  const previous = entry?.value
  const leftMs = entry?.expiresInMs ?? stranded?.expiresInMs
  if (value !== undefined && expiresMs === undefined && leftMs !== undefined) {
    complain(clean(`${key} expires in ${formatAge(leftMs)}, so it was not changed`), [
      `add --expires ${Math.ceil(leftMs / 1_000)}s to keep that, another duration, or --expires never`,
    ])
    return 1
  }
  const writing = value === undefined ? map.delete(key) : map.set(key, value, { expiresMs })
  await unlessAborted(writing.catch(explainDoubt), signal)
  signal.throwIfAborted()
  say(sentenceOf({ map: name, key, value }, previous, expiresMs))
  if (stranded !== undefined) say('This replaces a stranded entry.')
  const doubt = doubtOf(value, (entry ?? stranded)?.value)
  if (doubt !== undefined) warn(`${clean(key)} ${doubt}`)
  const asked = [...new Set(nodes ?? map.status().holders)]
  const missing = await missingOf(map, { nodes, timeoutMs, signal })
  const saved = asked.filter((node) => !missing.includes(node))
  const values = { value: valueToJson(value), previous: valueToJson(previous) }
  tell({ reply: value === undefined ? 'delete' : 'set', map: name, key, ...values, saved, missing })
  if (saved.length > 0) say(`Saved on ${clean(listNames(saved))}.`)
  if (missing.length === 0) return 0
  const { holders } = map.status()
  complain(clean(`${listNames(missing)} did not confirm it within ${formatDuration(timeoutMs)}`), [
    'another holder has saved the change, and passes it on when they meet',
    holders.some((holder) => missing.includes(holder))
      ? 'lyre status shows the problems of holders'
      : clean(`the present holders are: ${listNames(holders) || 'none'}`),
  ])
  return 1
}

function explainDoubt(error: unknown): never {
  if (!(error instanceof MapTimeoutError)) throw error
  const text = `${error.message}. A holder may have the change all the same: check it with lyre map get`
  throw new MapTimeoutError(text, error.missing)
}

/** The holders that have not confirmed in time. */
async function missingOf(
  map: SharedMap,
  options: Parameters<SharedMap['synced']>[0],
): Promise<readonly string[]> {
  try {
    await map.synced(options)
    return []
  } catch (error) {
    if (error instanceof MapTimeoutError) return error.missing
    throw error
  }
}

function sentenceOf(
  { key, value }: Change,
  previous: unknown,
  expiresMs = Number.POSITIVE_INFINITY,
): string {
  const shown = (some: unknown): string => clean(showValue(some), SHOWN_LENGTH_MAX)
  const lasting = Number.isFinite(expiresMs) ? ` for ${formatDuration(expiresMs)}` : ''
  const now = value === undefined ? 'deleted' : shown(value) + lasting
  return `${clean(key)} is ${now}${previous === undefined ? '' : `, and was ${shown(previous)}`}.`
}

/** The command cannot know the validators of programs, so it points out what is often a mistake. */
function doubtOf(value: unknown, previous: unknown): string | undefined {
  if (value === undefined) {
    return previous === undefined ? 'had no value: check the key with lyre map get' : undefined
  }
  if (previous === undefined || typeof value === typeof previous) return undefined
  return `has changed its type from ${typeof previous} to ${typeof value}, which programs may refuse: lyre status shows that`
}
