// `lyre pipe`: runs a node for a program that can read and write lines. It reads commands and writes events and replies, each a
// line of JSON. While its output or the network is busy, it reads no commands, so that their writer waits. Events for which there
// is no room are counted in an `overrun`.
// The format is documented in docs/guide/command-line.md.

import type { Readable } from 'node:stream'
import { type Lyre, TimeoutError, UsageError } from '../index.ts'
import { type CommandReply, runCommand } from '../pipe/commands.ts'
import { eventToJson, formatLine } from '../pipe/json.ts'
import type { Verb } from './environment.ts'
import { serveMetrics } from './exporter.ts'
import { type BadLine, isBlank, readLines } from './lines.ts'
import { Output } from './output.ts'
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

/** The longest message of a node has 64 MiB. As base64, it fits into a line of this size. */
const LINE_BYTES_MAX = 100_000_000
/** Longer bad lines are cut in error messages. */
const QUOTE_LENGTH_MAX = 200
/** At the end of input, slow peers have this long to read what is queued for them. */
const LINGER_MS = 10_000

/** Adds the flags of `lyre pipe`, and what it does. */
export function declare(verb: Verb): void {
  withMetrics(withHeaders(withGroups(withName(verb))))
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
  lyre pipe --interface 127.0.0.1 --port 5999 < commands | tee events
  my-program | lyre pipe --name sensor-7 --header kind=thermometer | my-reader`,
  )
  verb.performs(pipe)
}

/** @returns 0, or 1 if nobody reads its output any more. */
async function pipe(settings: NodeSettings, surroundings: Surroundings): Promise<number> {
  const { network = REAL_NETWORK, input, errors, signal } = surroundings
  const lyre = network.createLyre(nodeOptions(settings))
  for (const group of settings.group ?? []) lyre.join(group)
  const leaving = new AbortController()
  const leave = () => leaving.abort()
  const output = new Output(surroundings.output, leave, errors)
  signal.addEventListener('abort', leave)
  await serveMetrics(settings, () => lyre, errors)
  const events = lyre.events()
  await lyre.start()
  if (signal.aborted) leave()
  const { uuid, name, endpoint, headers } = lyre
  const start = { event: 'start', time: Date.now(), uuid, name, endpoint, headers }
  output.write(formatLine(start))
  const written = writeEvents(events, output)
  try {
    await obey(lyre, { input, output, signal: leaving.signal })
  } finally {
    // Stop the node even if the input cannot be read.
    await lyre.stop(leaving.signal.aborted ? {} : { lingerMs: LINGER_MS, signal })
    input.destroy()
    await written
  }
  return output.broken ? 1 : 0
}

async function writeEvents(events: ReturnType<Lyre['events']>, output: Output): Promise<void> {
  for await (const event of events) {
    output.write(formatLine(eventToJson(event, Date.now())))
    await output.ready()
  }
}

/** Executes the lines of the input, until they end, one of them is the command to stop, or `signal` is aborted. */
async function obey(
  lyre: Lyre,
  {
    input,
    output,
    signal,
  }: { readonly input: Readable; readonly output: Output; readonly signal: AbortSignal },
): Promise<void> {
  const aborted = new Promise<'aborted'>((resolve) => {
    signal.addEventListener('abort', () => resolve('aborted'))
    if (signal.aborted) resolve('aborted')
  })
  const batches = readLines(input, LINE_BYTES_MAX)
  for (;;) {
    const batch = await Promise.race([batches.next(), aborted])
    if (batch === 'aborted' || batch.done) break
    for (const line of batch.value) {
      const answered = answer(lyre, line, signal)
      const reply = answered instanceof Promise ? await answered : answered
      if (reply === 'stop' || signal.aborted) return
      if (reply !== undefined) output.write(formatLine(reply))
      const ready = output.ready()
      if (ready !== undefined) await Promise.race([ready, aborted])
      if (signal.aborted) return
    }
    // A peer that does not read its messages exits after a while, which ends this wait.
    await Promise.race([lyre.drained(), aborted])
  }
}

/** Executes a line. @returns what to write about it. */
function answer(
  lyre: Lyre,
  line: string | BadLine,
  signal: AbortSignal,
): CommandReply | Promise<CommandReply> {
  const fail = (error: unknown): CommandReply => {
    if (!(error instanceof UsageError || error instanceof TimeoutError)) throw error
    const quoted = typeof line === 'string' ? line : line.beginning
    const cut = quoted.length > QUOTE_LENGTH_MAX ? `${quoted.slice(0, QUOTE_LENGTH_MAX)}…` : quoted
    return { event: 'error', time: Date.now(), message: error.message, line: cut }
  }
  try {
    if (typeof line !== 'string') throw new UsageError(line.message)
    if (isBlank(line)) return undefined
    const reply = runCommand(lyre, parse(line), signal)
    return reply instanceof Promise ? reply.catch(fail) : reply
  } catch (error) {
    return fail(error)
  }
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line)
  } catch (error) {
    const remedy = 'a command is one line; with jq, use -c'
    throw new UsageError(`not JSON: ${(error as Error).message}; ${remedy}`)
  }
}
