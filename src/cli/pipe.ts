// `lyre pipe`: runs a node for a program that can read and write lines. It reads commands and writes events and replies, each a
// line of JSON. While its output or the network is busy, it reads no commands, so that their writer waits. Events for which there
// is no room are counted in an `overrun`.
// The format is documented in docs/guide/command-line.md.

import type { Readable } from 'node:stream'
import { type Lyre, TimeoutError, UsageError } from '../index.ts'
import { type CommandReply, NODE_COMMANDS, runCommand } from '../pipe/commands.ts'
import { eventToJson } from '../pipe/json.ts'
import { LINE_BYTES_MAX, parseJson } from '../pipe/json-reader.ts'
import { checkCommand } from '../pipe/shapes.ts'
import type { Verb } from './environment.ts'
import { serveMetrics } from './exporter.ts'
import { type JsonLimitSettings, limitsOf, withJsonLimit } from './json-limit.ts'
import { JsonOutput } from './json-output.ts'
import { type BadLine, beginningOf, readByteLines } from './lines.ts'
import {
  type NodeSettings,
  nodeOptions,
  withGroups,
  withHeaders,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from './settings.ts'
import type { Surroundings } from './surroundings.ts'
import { REAL_NETWORK } from './visit.ts'

const SPACE = 0x20
/** Longer bad lines are cut in error messages. */
const QUOTE_LENGTH_MAX = 200
/** At the end of input, slow peers have this long to read what is queued for them. */
const LINGER_MS = 10_000

/** The flags of `lyre pipe`. */
interface PipeSettings extends NodeSettings, JsonLimitSettings {}

/** What commands work on. */
interface Session {
  readonly lyre: Lyre
  readonly output: JsonOutput
  readonly jsonBytesMax: number
  /** Aborted when the verb has to leave. */
  readonly signal: AbortSignal
}

/** Adds the flags of `lyre pipe`, and what it does. */
export function declare(verb: Verb): void {
  withJsonLimit(withMetrics(withHeaders(withGroups(withName(verb)))), 'a command or a call')
  withNetwork(withJson(verb, 'accepted and not needed: it always writes JSON')).addHelpText(
    'after',
    `
Commands: {"join":"G"}  {"leave":"G"}  {"shout":"G","content":C}
          {"whisper":"uuid or unique name","content":C}
          {"set":"KEY","value":V,"group":"G","keepMs":0}  {"values":true}
          {"waitForPeers":N,"group":"G","timeoutMs":5000}
          {"peers":true}  {"diagnostics":true}  {"stop":true}
C is a text, an array of texts, or {"base64":"..."} in place of a text.
V is any JSON or {"base64":"..."}; without "value", the value is taken back.
waitForPeers delays the next commands until N peers are there. Its group and
timeoutMs can be left out. At the end of input, the node sends what is queued
and stops.

Examples:
  lyre pipe --group CHAT
  my-program | lyre pipe --interface 127.0.0.1 --port 5999 > events
  my-program | lyre pipe --name sensor-7 --header kind=thermometer | my-reader`,
  )
  verb.performs(pipe)
}

/** @returns 0, or 1 if nobody reads its output any more. */
async function pipe(settings: PipeSettings, surroundings: Surroundings): Promise<number> {
  const { network = REAL_NETWORK, input, errors, signal } = surroundings
  const lyre = network.createLyre({ ...nodeOptions(settings), ...limitsOf(settings) })
  for (const group of settings.group ?? []) lyre.join(group)
  const leaving = new AbortController()
  const leave = () => leaving.abort()
  const output = new JsonOutput(surroundings.output, leave, errors)
  signal.addEventListener('abort', leave)
  await serveMetrics(settings, () => lyre, errors)
  const events = lyre.events()
  await lyre.start()
  if (signal.aborted) leave()
  const { uuid, name, endpoint, headers } = lyre
  const start = { event: 'start', time: Date.now(), uuid, name, endpoint, headers }
  output.writeLine(start)
  const written = writeEvents(events, output)
  try {
    const { jsonBytesMax } = lyre.limits
    await obey(input, { lyre, output, jsonBytesMax, signal: leaving.signal })
  } finally {
    // Stop the node even if the input cannot be read.
    await lyre.stop(leaving.signal.aborted ? {} : { lingerMs: LINGER_MS, signal })
    input.destroy()
    await written
  }
  return output.broken ? 1 : 0
}

async function writeEvents(events: ReturnType<Lyre['events']>, output: JsonOutput): Promise<void> {
  for await (const event of events) {
    output.writeLine(eventToJson(event, Date.now()))
    await output.ready()
  }
}

/** Executes the lines of the input, until they end, one of them is the command to stop, or `signal` is aborted. */
async function obey(input: Readable, session: Session): Promise<void> {
  const { lyre, output, signal } = session
  const batches = readByteLines(input, Math.max(LINE_BYTES_MAX, session.jsonBytesMax))
  for (;;) {
    const batch = await unlessAborted(batches.next(), signal)
    if (batch === undefined || batch.done) break
    for (const line of batch.value) {
      const answered = answer(line, session)
      const reply = answered instanceof Promise ? await answered : answered
      if (reply === 'stop' || signal.aborted) return
      if (reply !== undefined) output.writeLine(reply)
      const ready = output.ready()
      if (ready !== undefined) await unlessAborted(ready, signal)
      if (signal.aborted) return
    }
    // A peer that does not read its messages exits after a while, which ends this wait.
    await unlessAborted(lyre.drained(), signal)
  }
}

/** Resolves with undefined at the signal. Promise.race() with a lasting promise would keep each result in memory. */
function unlessAborted<Result>(
  promise: Promise<Result>,
  signal: AbortSignal,
): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const abort = () => resolve(undefined)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort)
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}

/** Executes a line. @returns what to write about it. */
function answer(
  line: Uint8Array | BadLine,
  { lyre, jsonBytesMax, signal }: Session,
): CommandReply | Promise<CommandReply> {
  const fail = (error: unknown): CommandReply => {
    if (!(error instanceof UsageError || error instanceof TimeoutError)) throw error
    const quoted = line instanceof Uint8Array ? beginningOf(line) : line.beginning
    const cut = quoted.length > QUOTE_LENGTH_MAX ? `${quoted.slice(0, QUOTE_LENGTH_MAX)}…` : quoted
    return { event: 'error', time: Date.now(), message: error.message, line: cut }
  }
  try {
    if (!(line instanceof Uint8Array)) throw new UsageError(line.message)
    if (line.every((byte) => byte <= SPACE)) return undefined
    const command = checkCommand(parse(line, jsonBytesMax), NODE_COMMANDS)
    const reply = runCommand(lyre, command, signal)
    return reply instanceof Promise ? reply.catch(fail) : reply
  } catch (error) {
    return fail(error)
  }
}

function parse(line: Uint8Array, bytesMax: number): unknown {
  try {
    return parseJson(line, bytesMax)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new UsageError(`not JSON: ${error.message}; a command is one line; with jq, use -c`)
  }
}
