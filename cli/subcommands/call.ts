// `lyre call`: calls a method of a service, prints what it returns, and leaves.

import { isUtf8 } from 'node:buffer'
import { createReadStream } from 'node:fs'
import { addAbortSignal } from 'node:stream'
import { readArguments as readFields } from '../../protocol/descriptions/fields.ts'
import { notUtf8 } from '../../src/base/text-encoding.ts'
import { listNames, sanitize } from '../../src/base/wording.ts'
import { type Peer, TimeoutError, UsageError } from '../../src/index.ts'
import { parseData } from '../../src/json-lines/argument-parser.ts'
import { parseArguments, parseTarget } from '../../src/json-lines/calls.ts'
import { valueToJson } from '../../src/json-lines/data.ts'
import type { JsonLine } from '../../src/json-lines/event-lines.ts'
import { GrowingBytes } from '../../src/json-lines/growing-bytes.ts'
import { unpackStream } from '../../src/json-lines/gzip-files.ts'
import { JSON_BYTES_MAX, LINE_BYTES_MAX, parseJson } from '../../src/json-lines/json-reader.ts'
import { encodeJson, piecesOf } from '../../src/json-lines/json-writer.ts'
import { withoutBom } from '../../src/json-lines/line-reader.ts'
import { decodeStream } from '../../src/json-lines/text-decoding.ts'
import {
  all,
  CallError,
  defineService,
  methodOf,
  type Reply,
  type Server,
  servers,
  use,
  watchDescriptions,
  watchServers,
} from '../../src/libraries/services/index.ts'
import { describeMissing, missingNames } from '../../src/visitors/incomplete-results.ts'
import { hintsOf, showValue } from '../shared/event-formatter.ts'
import {
  formatDuration,
  type NodeSettings,
  parsePath,
  parseTimeoutMs,
  SCAN_WAIT_MS,
  withJson,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import { type JsonLimitSettings, limitsOf, withJsonLimit } from '../shared/json-limit.ts'
import { findPeer, withPeer } from '../shared/peer-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import { type Subcommand, withChoice } from '../shared/subcommand.ts'
import { unlessAborted, type Visit, visit } from '../shared/subcommand-runner.ts'
import { hintsOfType } from '../shared/type-hints.ts'

/** The flags of `lyre call`. */
interface CallSettings extends NodeSettings, JsonLimitSettings {
  /** A file with the arguments, or - for standard input. */
  readonly args?: string
  /** Name or uuid of the peer to call. */
  readonly peer?: string
  /** Call all peers that serve the service. */
  readonly all?: true
  /** Milliseconds, by default 30,000. */
  readonly timeout?: number
}

/** What to call, and how long to wait. */
interface Request {
  readonly service: string
  readonly method: string
  /** The arguments as a server describes them. */
  readonly argsFor: (peer: Peer | undefined) => readonly unknown[]
  readonly options: {
    readonly timeoutMs: number
    readonly findMs: number
    readonly signal: AbortSignal
  }
}

/** Prints a result, or a value of a stream. */
type Print = (value: unknown, peer: Peer | undefined) => void

/** Error codes which mean that the peer did not run the call, so another peer can be tried. */
const REFUSALS: readonly string[] = ['unserved', 'busy', 'forbidden']
const TIMEOUT_MS = 30_000
const FIND_MS = 5_000
/** Limit for serializing a result. showValue() truncates it further. */
const SHOWN_LENGTH_MAX = 65_536

/** Declares the flags and the action of `lyre call`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('<method>', 'the service and its method, such as lamp.set')
    .argument('[arguments...]', 'JSON, or else text')
    .option('--args <file>', 'read the arguments as a JSON array; - is standard input', parsePath)
  withChoice(subcommand, ['peer'], ['all'])
  withPeer(subcommand, 'call the peer with this name or uuid (default the first that is found)')
    .option('--all', 'call all peers that serve the service')
    .option(
      '--timeout <duration>',
      `how long to wait for the answer (default ${formatDuration(TIMEOUT_MS)})`,
      parseTimeoutMs,
    )
  withJsonLimit(subcommand, 'the arguments or the result')
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
If the method returns a stream, each value is a line, until Ctrl-C. The exit
code is 1 if a call failed, or if --all could not reach a node that may serve
it. lyre services lists what there is to call.
An object needs single quotes around it in sh. cmd.exe and PowerShell remove its
double quotes: use --args there. In that file, {"base64":"..."} is bytes.

Examples:
  lyre call lamp.set true
  lyre call lamp.level --peer kitchen
  lyre call door.lock --all
  lyre call printer.print "a string" 2
  lyre call printer.print --args job.json`,
  )
  subcommand.setAction(callMethod)
}

async function callMethod(
  settings: CallSettings,
  io: ProcessIo,
  target: string,
  words: readonly string[],
): Promise<number> {
  const { service, method } = parseTarget(target)
  if (settings.args !== undefined && words.length > 0) {
    throw new UsageError('give the arguments either on the command line or with --args')
  }
  if (settings.all && settings.peer !== undefined) {
    throw new UsageError('--peer and --all exclude each other: give one of them')
  }

  const { args: file, jsonBytesMax = JSON_BYTES_MAX } = settings
  const args =
    file === undefined
      ? parseWords(words, jsonBytesMax, io)
      : await readArguments(file, jsonBytesMax, io)
  if (args === undefined) return Number(io.signal.reason)

  return visit({ ...settings, options: limitsOf(settings) }, io, async (visit) => {
    const { lyre, signal } = visit
    const { timeout: timeoutMs = TIMEOUT_MS } = settings
    const findMs = settings.scan ? SCAN_WAIT_MS : FIND_MS
    const argsFor = keepStrings(lyre, { service, method }, words, args)
    const request = { service, method, argsFor, options: { timeoutMs, findMs, signal } }
    const isTerminal = 'isTTY' in io.errors && io.errors.isTTY === true
    const printResult = printer(visit, settings, isTerminal)

    // The first call of servers() makes the node track the services of its peers.
    servers(lyre)
    await lyre.start({ signal })

    try {
      if (settings.all) return await callAll(visit, settings, request, printResult)
      if (settings.peer !== undefined) {
        await callOne(visit, request, await findPeer(visit, settings.peer, findMs), printResult)
        return 0
      }
      const called = await callAny(visit, request, printResult)
      if (isTerminal && called !== undefined) await warnOfOtherServers(visit, request, called)
      return 0
    } catch (error) {
      if (!(error instanceof CallError || error instanceof TimeoutError)) throw error
      reportFailure(visit, settings, error, error instanceof CallError ? error.peer : undefined)
      return 1
    }
  })
}

/**
 * Tries the servers in turn until one accepts the call. The command picks the peer itself, because
 * a result does not name its sender.
 * @returns the peer that has run the call.
 */
async function callAny(
  visit: Visit,
  request: Request,
  printResult: Print,
): Promise<Peer | undefined> {
  const { network } = visit
  const { findMs, timeoutMs } = request.options
  const endAt = network.now + Math.min(findMs, timeoutMs)
  const refusals = new Map<string, CallError>()
  const fits = ({ peer, services }: Server): boolean =>
    services.includes(request.service) && !refusals.has(peer.uuid)
  for (;;) {
    const peer = await findServer(visit, fits, Math.max(0, endAt - network.now))
    if (peer === undefined && refusals.size > 0) throw [...refusals.values()].at(-1)
    try {
      // If no peer was found, call anyway, so that the library reports the reason.
      const options = { ...request.options, findMs: 0 }
      await callOne(visit, { ...request, options }, peer, printResult)
      return peer
    } catch (error) {
      if (peer === undefined || !isRefusal(error)) throw error
      refusals.set(peer.uuid, error)
    }
  }
}

/** A person may have meant all servers, or another one. */
async function warnOfOtherServers(
  { lyre, signal, warn }: Visit,
  { service, options }: Request,
  called: Peer,
): Promise<void> {
  await lyre.synced({ signal, timeoutMs: options.findMs })
  const others = servers(lyre)
    .filter(({ peer, services }) => services.includes(service) && peer.uuid !== called.uuid)
    .map(({ peer }) => peer.name)
  if (others.length === 0) return
  const text = `the call went only to ${called.name}, and not to ${listNames(others)}`
  warn(sanitize(`${text}: choose with --peer NAME, or add --all`))
}

/** Whether a peer has not run the call. */
function isRefusal(error: unknown): error is CallError {
  return error instanceof CallError && REFUSALS.includes(error.code) && error.isRefusal === true
}

async function callOne(
  { lyre, output }: Visit,
  { service, method, argsFor, options }: Request,
  peer: Peer | undefined,
  printResult: Print,
): Promise<void> {
  const remote = use(lyre, defineService(service), {
    ...options,
    ...(peer !== undefined && { peer }),
  })
  for await (const value of methodOf(remote, method)(...argsFor(peer))) {
    printResult(value, peer)
    await output.ready()
  }
}

/** Resolves with the first server that fits, or with undefined after `timeoutMs`. */
async function findServer(
  { lyre, network, signal }: Visit,
  fits: (server: Server) => boolean,
  timeoutMs: number,
): Promise<Peer | undefined> {
  const ends: (() => void)[] = []
  const found = new Promise<Peer | undefined>((resolve) => {
    const check = (known: readonly Server[]): void => {
      const server = known.find(fits)
      if (server !== undefined) resolve(server.peer)
    }
    ends.push(
      watchServers(lyre, check),
      network.schedule(timeoutMs, () => resolve(undefined)),
    )
    check(servers(lyre))
  })
  const peer = await unlessAborted(found, signal)
  for (const end of ends) end()
  signal.throwIfAborted()
  return peer
}

/**
 * Creates the function that prints results.
 * @param isTerminal whether standard error is a terminal.
 */
function printer(
  { print, printJson, warn }: Visit,
  settings: CallSettings,
  isTerminal: boolean,
): Print {
  let isUnnamed = isTerminal && !settings.all
  return (value, peer) => {
    const name = sanitize(peer?.name ?? '')
    if (isUnnamed && peer !== undefined) warn(`${name} answered`)
    isUnnamed = false
    if (settings.json) printJson({ reply: 'value', value: valueToJson(value), ...fieldsOf(peer) })
    else print(settings.all ? `${name}  ${showResult(value)}` : showResult(value))
  }
}

/** @returns the exit code. */
async function callAll(
  visit: Visit,
  settings: CallSettings,
  request: Request,
  printResult: Print,
): Promise<number> {
  const { lyre, signal, output, warn } = visit
  const { service, method, argsFor, options } = request
  lyre.on('warning', ({ code }) => {
    if (code === 'list-incomplete') warn(describeMissing({ isComplete: false, missing: [] }))
  })
  const statuses = lyre.watchStatus()
  const called = new Set<string>()
  // Without a lasting watch, the node would warn that the search for one server has missed others.
  watchServers(lyre, () => {})
  const first = await findServer(
    visit,
    ({ services }) => services.includes(service),
    options.findMs,
  )
  // If no peer was found, call anyway, so that the library reports the reason.
  const remote = all(lyre, defineService(service), first ? options : { ...options, findMs: 0 })
  const replies = methodOf(remote, method)(...argsFor(first))
  let code = 0
  for await (const { peer, value, error } of replies as AsyncIterable<Reply<unknown>>) {
    signal.throwIfAborted()
    called.add(peer.name)
    if (error !== undefined) {
      reportFailure(visit, settings, error, peer)
      code = 1
    } else printResult(value, peer)
    await output.ready()
  }

  const missing = missingNames(statuses).filter((name) => !called.has(name))
  if (missing.length > 0) {
    const who = `${listNames(missing)} ${missing.length === 1 ? 'is' : 'are'}`
    warn(sanitize(`${who} missing, and may serve ${service}: see lyre status`))
  }
  return code
}

function reportFailure(
  { lyre, printError }: Visit,
  { json, all: isAll }: CallSettings,
  error: Error,
  peer: Pick<Peer, 'uuid' | 'name'> | undefined,
): void {
  // Use the handler's own message in JSON, because programs compare it.
  const why = json && error instanceof CallError ? error.reason : error.message
  const isUnnamed = isAll && !json && peer !== undefined && !why.includes(peer.name)
  const hints = hasReachedPeer(error)
    ? hintsOfType(/arguments\[.*/.exec(why)?.[0] ?? '')
    : hintsOf(lyre.diagnostics())
  printError(sanitize(isUnnamed ? `${peer.name}: ${why}` : why), hints, fieldsOf(peer))
}

/** If a call has reached a peer, advice on how to find nodes would mislead. */
function hasReachedPeer(error: Error): boolean {
  // The timeout of a call also names its peer.
  const { peer, code } = error as Partial<CallError>
  return peer !== undefined && code !== 'unreachable'
}

/** The fields of a JSON line that name a peer. */
function fieldsOf(peer: Pick<Peer, 'uuid' | 'name'> | undefined): JsonLine {
  return peer === undefined ? {} : { uuid: peer.uuid, name: peer.name }
}

function parseWords(
  words: readonly string[],
  jsonBytesMax: number,
  { errors }: ProcessIo,
): unknown[] {
  return words.map((word, index) => {
    const { value, warning } = parseData(word, jsonBytesMax)
    if (warning !== undefined) errors.write(`lyre: argument ${index + 1} ${warning}\n`)
    return value
  })
}

/**
 * A word such as 1042.10 stays as it was typed if the server describes its argument as a string.
 * Call this before servers(), so that the description of a server arrives before its services.
 * @param args the words as JSON.
 */
function keepStrings(
  lyre: Visit['lyre'],
  { service, method }: Pick<Request, 'service' | 'method'>,
  words: readonly string[],
  args: readonly unknown[],
): Request['argsFor'] {
  if (words.every((_, index) => typeof args[index] === 'string')) return () => args

  const descriptions = watchDescriptions(lyre)
  return (server) => {
    const { methods = [] } = (server && descriptions.get(server.uuid)) ?? {}
    const described = methods.find((one) => one.service === service && one.method === method)
    const fields = readFields(described?.schema) ?? []
    return args.map((value, index) => {
      const field = fields[index]
      const isValid = typeof value === 'string' || (value === null && field?.isNullable)
      return field?.kind === 'string' && !isValid ? words[index] : value
    })
  }
}

/**
 * Reads the JSON array of --args.
 * @returns undefined after a signal.
 * @throws UsageError if the file is unreadable or not an array.
 */
async function readArguments(
  file: string,
  jsonBytesMax: number,
  { input, signal }: ProcessIo,
): Promise<unknown[] | undefined> {
  const bytesMax = Math.max(LINE_BYTES_MAX, jsonBytesMax)
  const json = new GrowingBytes()
  try {
    const stream = addAbortSignal(signal, file === '-' ? input : createReadStream(file))
    for await (const chunk of decodeStream(unpackStream(stream, file, 'it'), 'it')) {
      json.add(chunk)
      if (json.length > bytesMax) throw new UsageError(`it has more than ${bytesMax} bytes`)
    }
    return parseArguments(parseJson(asText(json.bytes), jsonBytesMax))
  } catch (error) {
    if (signal.aborted) return undefined
    // Print only the error code: the system's message repeats the path, which may be a secret
    // passed by mistake.
    const { message, syscall, code } = error as NodeJS.ErrnoException
    const why = error instanceof SyntaxError ? `it is not JSON: ${message}` : message
    throw new UsageError(`the file of --args cannot be read: ${syscall ? code : sanitize(why)}`)
  }
}

/**
 * Validates UTF-8, and strips a byte-order mark.
 * @throws UsageError if the bytes are not UTF-8.
 */
function asText(bytes: Uint8Array): Uint8Array {
  if (!isUtf8(bytes) || bytes.includes(0)) throw new UsageError(notUtf8('it'))
  return withoutBom(bytes)
}

/** Formats a result as text. Only the beginning of a long one is serialized. */
function showResult(value: unknown): string {
  if (typeof value === 'string' || value instanceof Uint8Array) return showValue(value)
  let text = ''
  for (const piece of piecesOf(encodeJson(valueToJson(value) ?? null, '', ''))) {
    text += piece
    if (text.length > SHOWN_LENGTH_MAX) break
  }
  return showValue(text)
}
