// Shared by the subcommands that write to a map: validates values with the holders first, and
// reports which of them saved the change.

import type { Command } from 'commander'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import { UsageError } from '../../../src/index.ts'
import type { JsonLine } from '../../../src/json-lines/event-lines.ts'
import { readLines } from '../../../src/json-lines/line-reader.ts'
import { checkWrites } from '../../../src/json-lines/map-checks.ts'
import {
  type MapEntry,
  MapTimeoutError,
  type SharedMap,
} from '../../../src/libraries/maps/index.ts'
import { formatDuration, parseText, parseTimeoutMs, USER_NAME } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { commaSeparated, createFlag } from '../../shared/subcommand.ts'
import { unlessAborted, type Visit } from '../../shared/subcommand-runner.ts'
import { hintsOfType } from '../../shared/type-hints.ts'
import { defaultName } from '../../shared/user-identity.ts'
import { PREFIX, type SearchSettings, visitMaps, withoutState, withSearch } from './shared.ts'

/** The flags of withConfirmation() and withForce(). */
export interface WriteSettings extends SearchSettings {
  readonly confirm?: readonly string[]
  /** Milliseconds. */
  readonly timeout?: number
  readonly force?: true
}

/** The new content of a key. Without a value, the key is deleted. */
export type Write = Pick<MapEntry, 'key' | 'value' | 'expiresInMs'>

const TIMEOUT_MS = 30_000

export const ENDING = `It ends with 0 when all present holders have the change on their disks, or all
that --confirm names. The others get it from the first holder that they meet.`

/** Adds --force. */
export function withForce(subcommand: Command): Command {
  return subcommand.addOption(
    createFlag('--force', 'write also what the programs would refuse or ignore', ['map']),
  )
}

/** Adds --confirm, --timeout and the flags of a search. */
export function withConfirmation(subcommand: Command): Command {
  const confirm = createFlag(
    '--confirm <nodes>',
    'holders that have to save it, with commas',
    PREFIX,
  )
  const what = `how long to wait after the first (default ${TIMEOUT_MS / 1_000}s)`
  subcommand
    .addOption(confirm.argParser(commaSeparated(parseText)))
    .addOption(createFlag('--timeout <duration>', what, PREFIX).argParser(parseTimeoutMs))
  return withSearch(subcommand, USER_NAME)
}

export function visitAsWriter(
  settings: WriteSettings,
  io: ProcessIo,
  act: (context: Visit) => Promise<number>,
): Promise<number> {
  const { name = defaultName() } = settings
  return visitMaps({ ...withoutState(settings), name }, io, act)
}

/**
 * @param name the input in messages.
 * @throws UsageError if it is empty, too long or no text.
 */
export async function readText(
  input: ProcessIo['input'],
  { name, lengthMax, signal }: { name: string; lengthMax: number; signal: AbortSignal },
): Promise<string> {
  const read = async (): Promise<string> => {
    let text = ''
    for await (const lines of readLines(input, lengthMax, name)) {
      for (const line of lines) {
        if (typeof line !== 'string') throw new UsageError(`${name}: ${line.message}`)
        text += `${line}\n`
      }
      if (text.length > lengthMax) throw new UsageError(`${name} is too long`)
    }
    return text.slice(0, -1)
  }
  const text = await unlessAborted(read(), signal).finally(() => input.destroy())
  signal.throwIfAborted()
  if (!text?.trim()) throw new UsageError(`${name} is empty, so nothing was written`)
  return text
}

/**
 * Asks the holders to validate the values, and prints any refusal.
 * @param allowsUnused decides about keys that no program uses.
 * @returns whether to write them.
 */
export async function isAccepted(
  { lyre, signal, warn, printError }: Visit,
  map: SharedMap,
  writes: readonly Write[],
  { force }: WriteSettings,
  allowsUnused: () => Promise<boolean> = async () => true,
): Promise<boolean> {
  const values = writes.filter(({ value }) => value !== undefined)
  const { refusals, unknown, unused } = await checkWrites(lyre, map, values, signal)
  for (const warning of unused) warn(sanitize(warning))
  if (unknown.length > 0) {
    warn(
      sanitize(
        `cannot ask whether ${listNames(unknown)} would accept this, because they have not answered`,
      ),
    )
  }

  const [first] = refusals
  if (first === undefined) return force || unused.length === 0 || (await allowsUnused())
  const nodes = refusals.map(({ node }) => node)
  const text = sanitize(`${listNames(nodes)} would ignore this, because ${first.reason}`)
  const hints = [
    'nothing was written: correct the value, or add --force',
    ...hintsOfType(first.reason),
  ]
  if (force) warn(text)
  else printError(text, hints, { refusals })
  return force === true
}

/**
 * Resolves when a holder has stored all writes.
 * @throws the errors of the map; the reason of the signal.
 */
export async function writeAll(
  map: SharedMap,
  writes: readonly Write[],
  signal: AbortSignal,
): Promise<void> {
  const write = ({ key, value, expiresInMs: expiresMs = Infinity }: Write): Promise<void> =>
    value === undefined ? map.delete(key) : map.set(key, value, { expiresMs })
  // Values that shrink go first, because the others may need their room.
  const ordered = writes
    .map((one) => ({ one, grows: bytesOf(one.value) > bytesOf(map.get(one.key)) }))
    .sort((first, second) => Number(first.grows) - Number(second.grows))
  const writing = Promise.all(ordered.map(({ one }) => write(one)))
  await unlessAborted(writing.catch(explainTimeout), signal)
  signal.throwIfAborted()
}

/** The size that counts for the limit of a map. */
function bytesOf(value: unknown): number {
  return value instanceof Uint8Array ? value.length : Buffer.byteLength(JSON.stringify(value) ?? '')
}

/**
 * Waits until the holders have saved the writes, and prints their names.
 * @param fields for the JSON reply.
 * @returns the exit code.
 */
export async function confirm(
  { signal, print, printJson, printError }: Visit,
  { map, isComplete }: { readonly map: SharedMap; readonly isComplete: boolean },
  { confirm: nodes, timeout: timeoutMs = TIMEOUT_MS }: WriteSettings,
  fields: JsonLine,
): Promise<number> {
  const asked = [...new Set(nodes ?? map.status().holders)]
  const missing = await missingOf(map, { nodes, timeoutMs, signal })
  const saved = asked.filter((node) => !missing.includes(node))
  printJson({ ...fields, saved, missing, isComplete })
  if (saved.length > 0) print(`Saved on ${sanitize(listNames(saved))}.`)
  if (missing.length === 0) return 0
  const { holders } = map.status()
  printError(
    sanitize(`${listNames(missing)} did not confirm it within ${formatDuration(timeoutMs)}`),
    [
      'another holder has saved the change, and passes it on when they meet',
      holders.some((holder) => missing.includes(holder))
        ? 'lyre status shows the problems of holders'
        : sanitize(`the present holders are: ${listNames(holders) || 'none'}`),
    ],
  )
  return 1
}

function explainTimeout(error: unknown): never {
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
