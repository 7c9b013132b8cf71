// `lyre map import`: writes the keys of a JSON object, or the entries that `lyre map get --json`
// has printed.

import { createReadStream } from 'node:fs'
import { Readable } from 'node:stream'
import { isDeepStrictEqual } from 'node:util'
import { listNames, pluralize, sanitize } from '../../../src/base/wording.ts'
import { withinKeyLimit } from '../../../src/formats/map-backup-limit.ts'
import { UsageError } from '../../../src/index.ts'
import { unpackStream } from '../../../src/json-lines/gzip-files.ts'
import { parseJson } from '../../../src/json-lines/json-reader.ts'
import { decodeStream } from '../../../src/json-lines/text-decoding.ts'
import { parseText } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type Backup, backupOf } from './backup.ts'
import { writesOfObject } from './plain-object.ts'
import { reachMap } from './shared.ts'
import {
  confirm,
  ENDING,
  isAccepted,
  readText,
  visitAsWriter,
  type Write,
  type WriteSettings,
  withConfirmation,
  withForce,
  writeAll,
} from './write-helpers.ts'

/**
 * Length limit for a backup. A map has at most 16 MiB, but JSON escapes and indentation can
 * multiply that.
 */
const BACKUP_LENGTH_MAX = 134_217_728

/** Declares the flags and the action of `lyre map import`. */
export function declareImport(subcommand: Subcommand): void {
  subcommand
    .argument('<map>', 'the name of the map to write', parseText)
    .argument('<file>', 'JSON with keys and values, or a backup; - is standard input', parseText)
  withConfirmation(withForce(subcommand)).addHelpText(
    'after',
    `
The file is an object such as {"limit":20}, or the output of lyre map get
--json. It writes each key of the file, and leaves other keys as they are. With
an object, a key keeps its expiry. With a backup, it gets the time that it had
left when the file was written.
${ENDING}
It leaves out the stranded entries of the file, and then ends with 1.

Examples:
  lyre map import heating settings.json
  lyre map get doors --json > doors.json
  lyre map import doors doors.json`,
  )
  subcommand.setAction(restore)
}

function restore(
  settings: WriteSettings,
  io: ProcessIo,
  name: string,
  file: string,
): Promise<number> {
  return visitAsWriter(settings, io, async (context) => {
    const { signal, print, warn } = context
    const { entries: given, strandedKeys: left, isPlain } = await readFile(file, io, signal)
    const reached = await reachMap(context, name, settings.wait)
    const { map } = reached

    const present = new Map(map.entries().map((entry) => [entry.key, entry]))
    const entries = isPlain
      ? given.map((write) => withExpiryOf(present.get(write.key), write))
      : given
    const writes = entries.filter(({ key, value, expiresInMs }) => {
      const entry = present.get(key)
      // Skip unchanged entries, so that a second import does not extend their expiry.
      const leftMs = entry?.expiresInMs ?? Infinity
      const expiresAlike = expiresInMs === undefined ? leftMs === Infinity : leftMs <= expiresInMs
      return !expiresAlike || !isDeepStrictEqual(plainOf(entry?.value), plainOf(value))
    })

    if (!(await isAccepted(context, map, writes, settings))) return 1
    await writeAll(map, writes, signal)
    const unchanged = entries.length - writes.length
    print(
      `Written to ${sanitize(name)}: ${pluralize(writes.length, 'key')}. Already the same: ${unchanged}.`,
    )

    const fields = { reply: 'import', map: name, written: writes.length, unchanged, left }
    const code = await confirm(context, reached, settings, fields)
    if (left.length === 0) return code
    const keys = `${pluralize(left.length, 'stranded key')} of the file: ${sanitize(listNames(left))}`
    warn(`left out ${keys}. If you trust one, move it from "stranded" to "entries"`)
    return 1
  })
}

/** A plain object says nothing about expiry, so it must not make a guest's card permanent. */
function withExpiryOf(present: Write | undefined, write: Write): Write {
  const expiresInMs = present?.expiresInMs
  return expiresInMs === undefined ? write : { ...write, expiresInMs }
}

/** Converts a Buffer into a plain Uint8Array, so that equal bytes compare as equal. */
function plainOf(value: unknown): unknown {
  return value instanceof Uint8Array ? new Uint8Array(value) : value
}

/** @throws UsageError */
async function readFile(
  file: string,
  { input }: ProcessIo,
  signal: AbortSignal,
): Promise<Backup & { readonly isPlain: boolean }> {
  const name = file === '-' ? 'standard input' : file
  const source = file === '-' ? input : createReadStream(file)
  let bytes: Uint8Array
  let json: unknown
  try {
    const decoded = decodeStream(unpackStream(source, file), name)
    const counted = Readable.from(withinKeyLimit(decoded, name))
    const text = await readText(counted, { name, lengthMax: BACKUP_LENGTH_MAX, signal })
    bytes = Buffer.from(text)
    json = parseJson(bytes, BACKUP_LENGTH_MAX, 'divide it among several maps')
  } catch (error) {
    if (error instanceof UsageError || signal.aborted) throw error
    throw new UsageError(sanitize(`cannot read ${name}: ${(error as Error).message}`))
  } finally {
    source.destroy()
  }

  const backup = backupOf(json)
  if (backup !== undefined) return { ...backup, isPlain: false }
  return { entries: writesOfObject(json, bytes, name), strandedKeys: [], isPlain: true }
}
