// `lyre map set` and `lyre map delete`: change a key, and report which holders (nodes that store
// the map) have saved the change.

import type { WriteStream } from 'node:tty'
import type { Command } from 'commander'
import { sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import { parseData } from '../../../src/json-lines/argument-parser.ts'
import { valueToJson } from '../../../src/json-lines/data.ts'
import { valueFromJson } from '../../../src/json-lines/event-lines.ts'
import { strandedOf } from '../../../src/json-lines/maps.ts'
import { showValue } from '../../shared/event-formatter.ts'
import { formatDuration, parseDuration, parseText } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { createFlag, type Subcommand } from '../../shared/subcommand.ts'
import type { Visit } from '../../shared/subcommand-runner.ts'
import { formatAge } from '../../terminal/durations.ts'
import { askYesOrNo } from '../../terminal/prompts.ts'
import { backupOf } from './backup.ts'
import { PREFIX, reachMap } from './shared.ts'
import {
  confirm,
  ENDING,
  isAccepted,
  readText,
  visitAsWriter,
  type WriteSettings,
  withConfirmation,
  withForce,
  writeAll,
} from './write-helpers.ts'

/** The flags of both subcommands. */
interface ChangeSettings extends WriteSettings {
  /** Milliseconds. Infinity: never. */
  readonly expires?: number | undefined
}

/** The change of one key. */
interface Change {
  readonly map: string
  readonly key: string
  /** Undefined deletes the key. */
  readonly value: unknown
}

/** Length limit for standard input. A value has at most 64 KiB, but its JSON may be indented. */
const INPUT_LENGTH_MAX = 1_048_576
const SHOWN_LENGTH_MAX = 200

/** Declares the flags and the action of `lyre map set`. */
export function declareSet(subcommand: Subcommand): void {
  withKey(subcommand).argument('<value>', 'JSON, or else a string; - reads it from standard input')
  const expires = createFlag(
    '--expires <duration>',
    'delete the key after this time, or never',
    PREFIX,
  )
  withConfirmation(withForce(subcommand.addOption(expires.argParser(parseExpiry)))).addHelpText(
    'after',
    `
It first asks the holders whether their programs accept the value.
${ENDING}
cmd.exe and PowerShell remove the double quotes of JSON: pass it as input.

Examples:
  lyre map set greenhouse dry 40
  lyre map set doors card/17 Ada --expires 24h --confirm door-1,door-2
  lyre map set heating plan - < plan.json`,
  )
  subcommand.setAction(set)
}

/** Declares the flags and the action of `lyre map delete`. */
export function declareDelete(subcommand: Subcommand): void {
  withConfirmation(withKey(subcommand)).addHelpText(
    'after',
    `\n${ENDING}\n\nExample:\n  lyre map delete doors card/9 --confirm door-1,door-2`,
  )
  subcommand.setAction(remove)
}

function withKey(subcommand: Command): Command {
  return subcommand
    .argument('<map>', 'the name of the map', parseText)
    .argument('<key>', 'such as card/17', parseKey)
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
  io: ProcessIo,
  map: string,
  key: string,
  word: string,
): Promise<number> {
  return visitAsWriter(settings, io, async (context) => {
    const limits = { name: 'standard input', lengthMax: INPUT_LENGTH_MAX, signal: context.signal }
    const text = word === '-' ? await readText(io.input, limits) : word
    const { value, warning } = parseData(text, context.lyre.limits.jsonBytesMax)
    if (warning !== undefined) context.warn(`the value ${warning}`)
    const printed = backupOf(value)?.entries
    if (printed === undefined)
      return change(context, settings, io, { map, key, value: valueFromJson(value) })
    const [copied, other] = printed
    if (copied === undefined || other !== undefined) {
      throw new UsageError('this output of lyre map get is not one key: use lyre map import')
    }
    const expires = settings.expires ?? copied.expiresInMs
    return change(context, { ...settings, expires }, io, { map, key, value: copied.value })
  })
}

function remove(
  settings: ChangeSettings,
  io: ProcessIo,
  map: string,
  key: string,
): Promise<number> {
  return visitAsWriter(settings, io, (context) =>
    change(context, settings, io, { map, key, value: undefined }),
  )
}

async function change(
  context: Visit,
  settings: ChangeSettings,
  io: ProcessIo,
  { map: name, key, value }: Change,
): Promise<number> {
  const { signal, print, warn, printError } = context
  const { expires: expiresMs } = settings

  const reached = await reachMap(context, name, settings.wait)
  const { map, unruled } = reached

  const [entry] = map.entries(key)
  const [stranded] = strandedOf(unruled, key)
  const previous = entry?.value
  const leftMs = entry?.expiresInMs ?? stranded?.expiresInMs
  if (value !== undefined && expiresMs === undefined && leftMs !== undefined) {
    printError(sanitize(`${key} expires in ${formatAge(leftMs)}, so it was not changed`), [
      `add --expires ${Math.ceil(leftMs / 1_000)}s to keep that, another duration, or --expires never`,
    ])
    return 1
  }

  const writes = [{ key, value, ...(expiresMs !== undefined && { expiresInMs: expiresMs }) }]
  const allowsUnused = async (): Promise<boolean> =>
    entry !== undefined || settings.json || (await allowsNewKey(context, io, key))
  if (!(await isAccepted(context, map, writes, settings, allowsUnused))) return 1
  await writeAll(map, writes, signal)

  print(sentenceOf({ map: name, key, value }, previous, expiresMs))
  if (stranded !== undefined) print('This replaces a stranded entry.')
  const warning = warningFor(value, (entry ?? stranded)?.value)
  if (warning !== undefined) warn(`${sanitize(key)} ${warning}`)

  const values = { value: valueToJson(value), previous: valueToJson(previous) }
  const reply = value === undefined ? 'delete' : 'set'
  return confirm(context, reached, settings, { reply, map: name, key, ...values })
}

/** Asks only a person, because a script may set a key before its program is deployed. */
async function allowsNewKey(
  { output, signal, printError }: Visit,
  io: ProcessIo,
  key: string,
): Promise<boolean> {
  // A script may inherit the terminal's input, and redirect the question.
  if (!(io.errors as Partial<WriteStream>).isTTY) return true

  await output.ready()
  const question = `Do you want to write ${sanitize(key)} all the same?`
  const isAllowed = (await askYesOrNo(io, question, signal, false)) ?? true
  if (!isAllowed) printError('nothing was written: correct the key, or add --force')
  return isAllowed
}

function sentenceOf(
  { key, value }: Change,
  previous: unknown,
  expiresMs = Number.POSITIVE_INFINITY,
): string {
  const shown = (some: unknown): string => sanitize(showValue(some), SHOWN_LENGTH_MAX)
  const lasting = Number.isFinite(expiresMs) ? ` for ${formatDuration(expiresMs)}` : ''
  const now = value === undefined ? 'deleted' : shown(value) + lasting
  return `${sanitize(key)} is ${now}${previous === undefined ? '' : `, and was ${shown(previous)}`}.`
}

/**
 * Warns about likely mistakes, because many programs have no validators: deleting a missing key, or
 * changing the type of a value.
 */
function warningFor(value: unknown, previous: unknown): string | undefined {
  if (value === undefined) {
    return previous === undefined ? 'had no value: check the key with lyre map get' : undefined
  }
  if (previous === undefined || typeof value === typeof previous) return undefined
  return `has changed its type from ${typeof previous} to ${typeof value}, which programs may not expect`
}
