// Connects a started node to the lines of a program. For backpressure, it stops reading commands
// while many replies are unread or the network is busy. A program that reads slowly slows its
// senders. Events that still do not fit become an `overrun`.

import type { Readable, Writable } from 'node:stream'
import { type Lyre, UsageError } from '../../../src/index.ts'
import { eventToJson, identityOf, type JsonLine } from '../../../src/json-lines/event-lines.ts'
import { LINE_BYTES_MAX } from '../../../src/json-lines/json-reader.ts'
import { type BadBytes, readByteLines } from '../../../src/json-lines/line-reader.ts'
import { MemoryLimit, STALL_MS } from '../../../src/json-lines/memory-limit.ts'
import { type EventStream, flushMessages } from '../../../src/node/node-internals.ts'
import type { ProgramOutput } from '../../../src/pipe/outgoing-calls.ts'
import { PipeSession } from '../../../src/pipe/session.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { unlessAborted } from '../../shared/subcommand-runner.ts'
import { JsonOutput } from '../../terminal/json-output.ts'

/**
 * Memory limit for unread replies. Unread events are limited separately, because a program that is
 * blocked in writing a command reads none.
 */
const UNREAD_BYTES_MAX = 4_194_304
/** After a signal or a loss, the stop waits no longer than this. */
const LINGER_MS = 1_000
const LOST = 'the last messages may not have arrived, because a peer has left or does not answer'

/** The lines of a program, in batches. */
export type Lines = AsyncGenerator<(Uint8Array | BadBytes)[], void>

interface ConnectionOptions extends Pick<ProcessIo, 'output' | 'errors' | 'signal'> {
  /** Whether the caller tells the backlog of the events when the program reads. */
  readonly reportsReads?: boolean
  /** Sees each event and reply. */
  readonly onLine?: (line: JsonLine, isDropped: boolean) => void
  /** Called when replies begin to be dropped. Without it, commands wait until they are read. */
  readonly onStall?: () => void
}

/** Writes events and replies to `output`, beginning with the event `start`. */
export class PipeConnection {
  readonly #lyre: Lyre
  readonly #options: ConnectionOptions
  readonly #output: JsonOutput
  readonly #session: PipeSession
  readonly #replies = new MemoryLimit(UNREAD_BYTES_MAX)
  /** Aborted by the signal of the options, or when the output breaks. */
  readonly #leaving = new AbortController()
  /** Resolves with the number of events that a program which reads has missed. */
  readonly #eventsWritten: Promise<number>
  /** Undefined unless replies are being dropped. */
  #droppedCount: number | undefined

  /** @param events has to be opened before the node starts, so that it misses none. */
  constructor(lyre: Lyre, events: EventStream, options: ConnectionOptions) {
    const { output, errors, signal, onLine } = options
    this.#lyre = lyre
    this.#options = options

    const leave = (): void => this.#leaving.abort()
    this.#output = new JsonOutput(output, leave, errors)
    signal.addEventListener('abort', leave)
    if (signal.aborted) leave()

    const { endpoint, headers } = lyre
    const start = { event: 'start', time: Date.now(), ...identityOf(lyre), endpoint, headers }
    this.#output.writeLine(start)
    const write: ProgramOutput['write'] = (line, limit) => {
      if (this.#droppedCount !== undefined && limit === this.#replies) {
        this.#droppedCount++
        onLine?.(line, true)
        return
      }
      onLine?.(line, false)
      corkUntilNextTick(output)
      this.#output.writeLine(line, limit)
    }
    this.#eventsWritten = this.#writeEvents(events, write)
    this.#session = new PipeSession(lyre, { replies: this.#replies, write }, this.#leaving.signal)
  }

  /** Whether the reader of the output has gone away. */
  get isBroken(): boolean {
    return this.#output.broken
  }

  /** @param name the input in error messages. */
  linesOf(input: Readable, name?: string): Lines {
    return readByteLines(input, Math.max(LINE_BYTES_MAX, this.#lyre.limits.jsonBytesMax), name)
  }

  /** @returns false at the end of the lines, true after a stop command or the signal. */
  async execute(lines: Lines): Promise<boolean> {
    const isStopped = await this.#executeAll(lines)
    if (isStopped) void this.#session.stop()
    return isStopped
  }

  /** Waits until the program's answers are sent, and its calls have ended. */
  async finish(): Promise<void> {
    await unlessAborted(this.#session.finish(), this.#leaving.signal)
  }

  /**
   * Waits until the program's commands are done and its messages have arrived. Unlike finish(), it
   * withdraws no service, so that callers see a crash.
   * @returns false at the signal, or if messages are lost.
   */
  async flush(): Promise<boolean> {
    const { signal } = this.#leaving
    await unlessAborted(this.#session.commandsDone(), signal)
    return (await flushMessages(this.#lyre, signal)) && !signal.aborted
  }

  /**
   * Stops the node with a goodbye, and writes the last lines.
   * @returns false if it has reported that the last messages, or events, may be lost.
   */
  async close(): Promise<boolean> {
    const { signal, errors } = this.#options
    const stopped = this.#session.stop()
    // The last replies of calls come before the `stop` event, unless too many are already unread.
    if (!this.#replies.isFull) await stopped

    const { signal: leaving } = this.#leaving
    const isLost = !(await flushMessages(this.#lyre, leaving)) && !leaving.aborted
    if (isLost) errors.write(`lyre: ${LOST}\n`)

    await this.#lyre.stop(leaving.aborted || isLost ? { lingerMs: LINGER_MS } : { signal })
    const missedCount = await this.#eventsWritten
    await this.#output.ready()
    return !isLost && missedCount === 0
  }

  async #writeEvents(events: EventStream, write: ProgramOutput['write']): Promise<number> {
    const { backlog } = events
    const unread = new MemoryLimit(UNREAD_BYTES_MAX)
    let missedCount = 0

    for await (const event of events) {
      if (event.type === 'overrun' && backlog?.isRead) {
        if (missedCount === 0) this.#options.errors.write(`lyre: ${describeOverrun(event.count)}\n`)
        missedCount += event.count
      }
      write(eventToJson(event, Date.now()), unread)
      // Room is a sign of reading only behind an output that is full, and not merely corked.
      if (this.#options.output.writableNeedDrain) await new Promise(process.nextTick)

      const room = unread.ready()
      if (room === undefined) continue
      await room
      if (!this.#options.reportsReads && !this.isBroken) backlog?.handleProgress()
    }
    return missedCount
  }

  async #executeAll(lines: Lines): Promise<boolean> {
    const { signal } = this.#leaving
    for (;;) {
      const batch = await unlessAborted(lines.next(), signal)
      if (batch === undefined || batch.done) return signal.aborted

      for (const line of batch.value) {
        if (line instanceof Uint8Array) {
          const outcome = this.#session.handleLine(line)
          const end = outcome instanceof Promise ? await unlessAborted(outcome, signal) : outcome
          if (end === 'stop') return true
        } else this.#session.handleBadLine(line.bytes, new UsageError(line.message))
        const ready = this.#droppedCount === undefined ? this.#replies.ready() : undefined
        if (ready !== undefined) await this.#waitForReader(ready)
        if (signal.aborted) return true
      }

      // This cannot block forever, because a peer that reads no messages exits after a while.
      await unlessAborted(this.#lyre.drained(), signal)
    }
  }

  /** With `onStall`, the wait is limited, and replies are then dropped until the program reads. */
  async #waitForReader(ready: Promise<void>): Promise<void> {
    const { onStall } = this.#options
    const stall = new AbortController()
    const cancel = onStall && this.#lyre.clock.schedule(STALL_MS, () => stall.abort())
    await unlessAborted(unlessAborted(ready, stall.signal), this.#leaving.signal)
    cancel?.()
    if (!stall.signal.aborted) return

    onStall?.()
    this.#droppedCount = 0
    void ready.then(() => {
      const count = this.#droppedCount
      this.#droppedCount = undefined
      if (count) this.#output.writeLine({ event: 'overrun', time: Date.now(), count })
    })
  }
}

/** Writes the lines of one tick together, because a system call for each is costly. */
function corkUntilNextTick(stream: Writable): void {
  if (stream.writableCorked > 0) return
  stream.cork()
  process.nextTick(() => stream.uncork())
}

function describeOverrun(count: number): string {
  return `${count} events were dropped, because the program reads more slowly than they arrive. Let their senders await drained(), or use a feed`
}
