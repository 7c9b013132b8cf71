// `lyre call`: calls a method of a service, prints what it returns, and leaves.

import { isUtf8 } from 'node:buffer'
import { createReadStream } from 'node:fs'
import { addAbortSignal } from 'node:stream'
import { TimeoutError, UsageError } from '../../src/index.ts'
import { parseArguments, parseTarget } from '../../src/json/calls.ts'
import { valueToJson } from '../../src/json/data.ts'
import { GrowingBytes } from '../../src/json/growing-bytes.ts'
import { JSON_BYTES_MAX, LINE_BYTES_MAX, parseJson } from '../../src/json/json-reader.ts'
import { encodeJson, piecesOf } from '../../src/json/json-writer.ts'
import { parseData } from '../../src/json/typed-data.ts'
import { CallError, defineService, methodOf, use } from '../../src/libraries/calls/index.ts'
import {
  formatDuration,
  type NodeSettings,
  parsePath,
  parsePatience,
  SCAN_WAIT_MS,
  withJson,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import { type JsonLimitSettings, limitsOf, withJsonLimit } from '../shared/json-limit.ts'
import { findPeer, withPeer } from '../shared/peer-flags.ts'
import type { Surroundings } from '../shared/surroundings.ts'
import type { Verb } from '../shared/verb.ts'
import { visit } from '../shared/visit.ts'
import { showValue } from '../shared/words.ts'
import { clean } from '../terminal/controls.ts'
import { decodeStream } from '../terminal/decoding.ts'
import { withoutMark } from '../terminal/lines.ts'

/** The flags of `lyre call`. */
interface CallSettings extends NodeSettings, JsonLimitSettings {
  /** A file with the arguments, or - for standard input. */
  readonly args?: string
  /** Name or uuid of the peer to call. */
  readonly peer?: string
  /** Milliseconds, by default 30,000. */
  readonly timeout?: number
}

const TIMEOUT_MS = 30_000
const FIND_MS = 5_000
/** More than showValue() shows. */
const SHOWN_LENGTH_MAX = 65_536

/** Adds the flags of `lyre call`, and what it does. */
export function declare(verb: Verb): void {
  verb
    .argument('<method>', 'the service and its method, such as lamp.set')
    .argument('[arguments...]', 'JSON, or else text')
    .option('--args <file>', 'read the arguments as a JSON array; - is standard input', parsePath)
  withPeer(verb, 'call the peer with this name or uuid (default the least busy one)').option(
    '--timeout <duration>',
    `how long to wait for the answer (default ${formatDuration(TIMEOUT_MS)})`,
    parsePatience,
  )
  withJsonLimit(verb, 'the arguments or the result')
  withNetwork(withJson(withName(verb))).addHelpText(
    'after',
    `
If the method returns a stream, each value is a line, until Ctrl-C. The exit
code is 1 if the call failed. lyre services lists what there is to call.
An object needs single quotes around it in sh. cmd.exe and PowerShell remove its
double quotes: use --args there. In that file, {"base64":"..."} is bytes.

Examples:
  lyre call lamp.set true
  lyre call lamp.level --peer kitchen
  lyre call printer.print "a string" 2
  lyre call printer.print --args job.json`,
  )
  verb.performs(callMethod)
}

async function callMethod(
  settings: CallSettings,
  surroundings: Surroundings,
  target: string,
  words: readonly string[],
): Promise<number> {
  const { service, method } = parseTarget(target)
  if (settings.args !== undefined && words.length > 0) {
    throw new UsageError('give the arguments either on the command line or with --args')
  }
  const { args: file, jsonBytesMax = JSON_BYTES_MAX } = settings
  const args =
    file === undefined
      ? parseWords(words, jsonBytesMax, surroundings)
      : await readArguments(file, jsonBytesMax, surroundings)
  if (args === undefined) return Number(surroundings.signal.reason)
  return visit({ ...settings, options: limitsOf(settings) }, surroundings, async (visit) => {
    const { lyre, signal, output, say, tell, complain } = visit
    const { peer: wanted, timeout: timeoutMs = TIMEOUT_MS } = settings
    const definition = defineService(service)
    const findMs = settings.scan ? SCAN_WAIT_MS : FIND_MS
    const options = { timeoutMs, findMs, signal }
    // From this call on, the node takes part.
    use(lyre, definition, options)
    await lyre.start({ signal })
    try {
      const peer = wanted === undefined ? undefined : (await findPeer(visit, wanted, findMs)).uuid
      const remote = use(lyre, definition, { ...options, peer })
      for await (const value of methodOf(remote, method)(...args)) {
        if (settings.json) tell({ reply: 'value', value: valueToJson(value) })
        else say(showResult(value))
        await output.ready()
      }
      return 0
    } catch (error) {
      if (!(error instanceof CallError || error instanceof TimeoutError)) throw error
      // Programs compare the message in JSON with that of the handler.
      complain(clean(settings.json && error instanceof CallError ? error.reason : error.message))
      return 1
    }
  })
}

function parseWords(
  words: readonly string[],
  jsonBytesMax: number,
  { errors }: Surroundings,
): unknown[] {
  return words.map((word, index) => {
    const { value, warning } = parseData(word, jsonBytesMax)
    if (warning !== undefined) errors.write(`lyre: argument ${index + 1} ${warning}\n`)
    return value
  })
}

/** @returns undefined after a signal. @throws UsageError if the file cannot be read, or has no array. */
async function readArguments(
  file: string,
  jsonBytesMax: number,
  { input, signal }: Surroundings,
): Promise<unknown[] | undefined> {
  const bytesMax = Math.max(LINE_BYTES_MAX, jsonBytesMax)
  const json = new GrowingBytes()
  try {
    const stream = addAbortSignal(signal, file === '-' ? input : createReadStream(file))
    for await (const chunk of decodeStream(stream, 'it')) {
      json.add(chunk)
      if (json.length > bytesMax) throw new UsageError(`it has more than ${bytesMax} bytes`)
    }
    return parseArguments(parseJson(asText(json.bytes), jsonBytesMax))
  } catch (error) {
    if (signal.aborted) return undefined
    // The message of the system repeats the path, which may be a secret in the wrong place.
    const { message, syscall, code } = error as NodeJS.ErrnoException
    const why = error instanceof SyntaxError ? `it is not JSON: ${message}` : message
    throw new UsageError(`the file of --args cannot be read: ${syscall ? code : clean(why)}`)
  }
}

/** @throws UsageError unless it is UTF-8. */
function asText(bytes: Uint8Array): Uint8Array {
  if (!isUtf8(bytes)) throw new UsageError('it is not UTF-8: save it as UTF-8')
  return withoutMark(bytes)
}

/** A result for a person. Only the beginning of a long one becomes text. */
function showResult(value: unknown): string {
  if (typeof value === 'string' || value instanceof Uint8Array) return showValue(value)
  let text = ''
  for (const piece of piecesOf(encodeJson(valueToJson(value) ?? null, '', ''))) {
    text += piece
    if (text.length > SHOWN_LENGTH_MAX) break
  }
  return showValue(text)
}
