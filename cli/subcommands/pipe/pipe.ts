// `lyre pipe`: runs a node for a program that can read and write lines. It reads commands and writes events and replies, each a line of
// JSON. For backpressure, it stops reading commands while many replies are unread or the network is busy. Events that do not fit are
// counted in an `overrun`. The format is documented in docs/reference/pipe.md.

import type { Readable, Writable } from 'node:stream'
import { eventToJson, identityOf } from '../../../json/event-lines.ts'
import { LINE_BYTES_MAX } from '../../../json/json-reader.ts'
import { MemoryLimit } from '../../../json/memory-limit.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import {
  listed,
  type NodeSettings,
  nodeOptions,
  withGroups,
  withHeaders,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { type JsonLimitSettings, limitsOf, withJsonLimit } from '../../shared/json-limit.ts'
import { serveMetrics } from '../../shared/metrics-server.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { REAL_NETWORK, unlessAborted } from '../../shared/subcommand-runner.ts'
import { JsonOutput } from '../../terminal/json-output.ts'
import { readByteLines } from '../../terminal/line-reader.ts'
import type { ProgramOutput } from './outgoing-calls.ts'
import { PipeSession } from './session.ts'

/** Memory limit for unread replies. Unread events are limited separately, because a program blocked in writing a command reads none. */
const UNREAD_BYTES_MAX = 4_194_304
/** At the end of input, slow peers have this long to read what is queued for them. */
const LINGER_MS = 10_000

/** The flags of `lyre pipe`. */
interface PipeSettings extends NodeSettings, JsonLimitSettings {
  readonly want?: readonly string[]
  readonly wantNothing?: boolean
}

/** The state that executeInput() needs. */
interface Pipe {
  readonly lyre: Lyre
  readonly session: PipeSession
  readonly replies: MemoryLimit
  /** Aborted when the subcommand has to shut down. */
  readonly signal: AbortSignal
}

/** Declares the flags and the action of `lyre pipe`. */
export function declare(subcommand: Subcommand): void {
  withJsonLimit(withMetrics(withHeaders(withGroups(withName(subcommand)))), 'a command or a call')
    .option('--want <key>', 'get only the values of this key; room/* is a beginning', listed)
    .option('--want-nothing', 'get no values, except those of --want')
  withNetwork(withJson(subcommand, 'accepted and not needed: it always writes JSON')).addHelpText(
    'after',
    `
Commands: {"join":"G"}  {"leave":"G"}  {"shout":"G","content":C}
          {"whisper":"uuid or unique name","content":C}
          {"set":"KEY","value":V,"group":"G","keepMs":0}  {"values":true}
          {"waitForPeers":N,"group":"G","timeoutMs":5000}
          {"synced":true,"group":"G","timeoutMs":5000}
          {"peers":true}  {"diagnostics":true}  {"services":true}  {"stop":true}
          {"call":"lamp.set","args":[V],"id":1,"peer":"P","timeoutMs":5000}
          {"cancel":1}
          {"serve":"lamp","methods":["set"]}  {"withdraw":"lamp"}
          {"answer":7,"value":V}  {"answer":7,"error":"why"}
          {"mapGet":"doors","key":"card/*"}  {"mapWatch":"doors","key":"card/*"}
          {"mapSet":"doors","key":"card/17","value":V,"expiresMs":60000}
          {"mapDelete":"doors","key":"card/9"}  {"mapClose":"doors"}
          {"mapSynced":"doors","nodes":["door-1"],"timeoutMs":5000}
C is a string, an array of strings, or {"base64":"..."} in place of a string.
V is any JSON or {"base64":"..."}; set without "value" deletes the value.
waitForPeers delays the next commands until N peers are there, and synced until
all nodes have answered. Their group and timeoutMs can be left out. With
"complete":true, peers, values and services also wait for all nodes.
The last reply to a call has "done":true. A served call is an event "call" with
the id for its answer; each value of a stream is an answer with "done":false.
At the end of input, the node waits for its calls, sends what is queued and
stops. With --state, it keeps its maps on the disk.

Examples:
  lyre pipe --group CHAT
  my-program | lyre pipe --interface 127.0.0.1 --port 5999 > events
  my-program | lyre pipe --name sensor-7 --header kind=thermometer | my-reader`,
  )
  subcommand.setAction(pipe)
}

/** @returns 0, or 1 if nobody reads its output any more. */
async function pipe(settings: PipeSettings, io: ProcessIo): Promise<number> {
  const { network = REAL_NETWORK, input, errors, signal } = io
  const want = settings.want ?? (settings.wantNothing ? [] : undefined)
  const lyre = network.createLyre({ ...nodeOptions(settings), ...limitsOf(settings), want })
  for (const group of settings.group ?? []) lyre.join(group)
  const leaving = new AbortController()
  const leave = () => leaving.abort()
  const output = new JsonOutput(io.output, leave, errors)
  signal.addEventListener('abort', leave)
  await serveMetrics(settings, () => lyre, errors)
  const events = lyre.events()
  await lyre.start()
  if (signal.aborted) leave()
  const { endpoint, headers } = lyre
  const start = { event: 'start', time: Date.now(), ...identityOf(lyre), endpoint, headers }
  output.writeLine(start)
  const write: ProgramOutput['write'] = (line, limit) => {
    corkUntilNextTick(io.output)
    output.writeLine(line, limit)
  }
  const written = writeEvents(events, write)
  const replies = new MemoryLimit(UNREAD_BYTES_MAX)
  const session = new PipeSession(lyre, { replies, write }, leaving.signal)
  try {
    const isStopped = await executeInput(input, { lyre, session, replies, signal: leaving.signal })
    if (isStopped) void session.stop()
    await unlessAborted(session.finish(), leaving.signal)
  } finally {
    // Stop the node even if the input cannot be read.
    const stopped = session.stop()
    // Let the calls write their last replies before the `stop` event, unless too many replies are already unread.
    if (!replies.isFull) await stopped
    await lyre.stop(leaving.signal.aborted ? {} : { lingerMs: LINGER_MS, signal })
    input.destroy()
    await written
    await output.ready()
  }
  return output.broken ? 1 : 0
}

/** Batches the lines of one tick into one write, because a system call for each line would dominate the cost. */
function corkUntilNextTick(stream: Writable): void {
  if (stream.writableCorked > 0) return
  stream.cork()
  process.nextTick(() => stream.uncork())
}

async function writeEvents(
  events: ReturnType<Lyre['events']>,
  write: ProgramOutput['write'],
): Promise<void> {
  const unread = new MemoryLimit(UNREAD_BYTES_MAX)
  for await (const event of events) {
    write(eventToJson(event, Date.now()), unread)
    await unread.ready()
  }
}

/** Executes the input lines. @returns false at the end of input, true after a stop command or a signal. */
async function executeInput(
  input: Readable,
  { lyre, session, replies, signal }: Pipe,
): Promise<boolean> {
  const batches = readByteLines(input, Math.max(LINE_BYTES_MAX, lyre.limits.jsonBytesMax))
  for (;;) {
    const batch = await unlessAborted(batches.next(), signal)
    if (batch === undefined || batch.done) return signal.aborted
    for (const line of batch.value) {
      if (line instanceof Uint8Array) {
        const outcome = session.handleLine(line)
        const end = outcome instanceof Promise ? await unlessAborted(outcome, signal) : outcome
        if (end === 'stop') return true
      } else session.handleBadLine(line.bytes, new UsageError(line.message))
      const ready = replies.ready()
      if (ready !== undefined) await unlessAborted(ready, signal)
      if (signal.aborted) return true
    }
    // Backpressure. This cannot block forever, because a peer that does not read its messages exits after a while.
    await unlessAborted(lyre.drained(), signal)
  }
}
