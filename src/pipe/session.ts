// Executes the lines that a program gives to `lyre pipe`.
// The format is documented in docs/reference/pipe.md.

import { type Lyre, TimeoutError, UsageError } from '../index.ts'
import { serverToJson } from '../json-lines/calls.ts'
import { type Command, checkCommand } from '../json-lines/command-schemas.ts'
import { type CommandReply, NODE_COMMANDS, runCommand } from '../json-lines/commands.ts'
import { hasOtherKey, parseJson, salvageFields } from '../json-lines/json-reader.ts'
import { MemoryLimit } from '../json-lines/memory-limit.ts'
import { servers, watchServers } from '../libraries/services/index.ts'
import { SCHEMA, setWithSchema } from './given-schemas.ts'
import { IncomingCalls, SERVER_COMMANDS } from './incoming-calls.ts'
import { MAP_COMMANDS, PipeMaps } from './maps.ts'
import { CALLER_COMMANDS, OutgoingCalls, type ProgramOutput } from './outgoing-calls.ts'
import { PROBLEM_COMMANDS, report } from './problem-reports.ts'
import { QUERY_COMMANDS, Queries } from './queries.ts'
import { FEED_COMMANDS, LOG_COMMANDS, log, logged, PipeFeeds } from './records.ts'

const { set: SET } = NODE_COMMANDS
const COMMANDS = {
  ...NODE_COMMANDS,
  set: { ...SET, optional: { ...SET?.optional, schema: SCHEMA } },
  ...QUERY_COMMANDS,
  ...CALLER_COMMANDS,
  ...SERVER_COMMANDS,
  ...PROBLEM_COMMANDS,
  ...MAP_COMMANDS,
  ...LOG_COMMANDS,
  ...FEED_COMMANDS,
}
const SPACE = 0x20
/** Longer bad lines are cut in error messages. */
const QUOTE_LENGTH_MAX = 200

/** Whether the program has asked to stop. A promise means that the next lines have to wait. */
export type LineOutcome = 'stop' | undefined | Promise<'stop' | undefined>

/** The commands of one program. */
export class PipeSession {
  readonly #lyre: Lyre
  readonly #output: ProgramOutput
  readonly #signal: AbortSignal
  readonly #jsonBytesMax: number
  readonly #outgoing: OutgoingCalls
  readonly #incoming: IncomingCalls
  readonly #maps: PipeMaps
  readonly #feeds: PipeFeeds
  readonly #queries: Queries
  #unwatch: (() => void) | undefined

  /** @param signal ends a wait for peers. */
  constructor(lyre: Lyre, output: ProgramOutput, signal: AbortSignal) {
    this.#lyre = lyre
    this.#output = output
    this.#signal = signal
    this.#jsonBytesMax = lyre.limits.jsonBytesMax
    this.#outgoing = new OutgoingCalls(lyre, output)
    this.#incoming = new IncomingCalls(lyre, output)
    this.#maps = new PipeMaps(lyre, output)
    this.#feeds = new PipeFeeds(lyre, output, signal)
    this.#queries = new Queries(lyre, signal)
  }

  /** Executes a line of UTF-8, and writes its reply or its error. */
  handleLine(line: Uint8Array): LineOutcome {
    if (line.every((byte) => byte <= SPACE)) return undefined
    const fail = (error: unknown): undefined => {
      if (!(error instanceof UsageError || error instanceof TimeoutError)) throw error
      this.handleBadLine(line, error)
    }
    try {
      const command = checkCommand(this.#parse(line), COMMANDS)
      if (command.type === 'append')
        return this.#feeds.append(command, line.length)?.then(() => undefined)
      const run = (): CommandReply | Promise<CommandReply> => this.#run(command, line.length)
      // A later command may tell peers that the entries are saved.
      const reply = this.#feeds.appended()?.then(run) ?? run()
      if (!(reply instanceof Promise)) return this.#reply(reply)
      return reply.then((late) => this.#reply(late), fail)
    } catch (error) {
      return fail(error)
    }
  }

  /**
   * Reports a line that was not executed. If it belongs to a call, that call ends.
   * @param line may be only its beginning.
   */
  handleBadLine(line: Uint8Array, error: Error): void {
    const quoted = new TextDecoder().decode(line.subarray(0, 4 * QUOTE_LENGTH_MAX + 4))
    const cut = quoted.length > QUOTE_LENGTH_MAX ? `${quoted.slice(0, QUOTE_LENGTH_MAX)}…` : quoted
    const { message, code = 'ERR_LYRE_USAGE' } = error as Partial<UsageError>
    this.#reply({ event: 'error', time: Date.now(), message, code, line: cut })
    const { call, id, answer } = salvageFields(line, ['call', 'id', 'answer'])
    if (call !== undefined) this.#outgoing.refuse(id, error)
    else this.#incoming.refuse(answer, error, !mayGoOn(line))
  }

  /**
   * Call it at the end of input. Resolves when the program's answers are sent, its other
   * commands are done, and running readers have its entries.
   */
  async finish(): Promise<void> {
    if (!this.#signal.aborted) this.#queries.warnOfSnapshots()
    await Promise.all([this.#incoming.close(), this.commandsDone(), this.#feeds.handOver()])
  }

  /** Resolves when each outgoing call and append has its last reply, and each record is logged. */
  async commandsDone(): Promise<void> {
    await Promise.all([this.#outgoing.ended(), this.#feeds.appended(), logged(this.#lyre)])
  }

  /** Fails the program's outgoing calls. Resolves when they and its appends have their replies. */
  async stop(): Promise<void> {
    this.#unwatch?.()
    this.#maps.stop()
    this.#outgoing.stop()
    await Promise.all([this.#outgoing.ended(), this.#feeds.appended()])
  }

  #parse(line: Uint8Array): unknown {
    try {
      return parseJson(line, this.#jsonBytesMax)
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error
      throw new UsageError(`not JSON: ${error.message}; a command is one line; with jq, use -c`)
    }
  }

  #run(command: Command, lineBytes: number): CommandReply | Promise<CommandReply> {
    const { type, fields } = command
    if (Object.hasOwn(MAP_COMMANDS, type)) return this.#maps.run(command)
    if (Object.hasOwn(FEED_COMMANDS, type)) return this.#feeds.run(command)
    if (type === 'services') this.#unwatch ??= this.#watchServers()
    if (Object.hasOwn(QUERY_COMMANDS, type)) return this.#queries.run(command)

    switch (type) {
      case 'set':
        return void setWithSchema(this.#lyre, fields)
      case 'call':
        return this.#outgoing.call(fields)
      case 'cancel':
        return void this.#outgoing.cancel(fields[type])
      case 'serve':
        return void this.#incoming.serve(fields)
      case 'withdraw':
        return void this.#incoming.withdraw(fields[type] as string)
      case 'answer':
        return this.#incoming.answer(fields)
      case 'log':
        return void log(this.#lyre, fields, lineBytes)
      case 'report':
        return void report(this.#lyre, fields)
      case 'problems':
        return { reply: type, problems: this.#lyre.problems() }
      default:
        return runCommand(this.#lyre, command, this.#signal)
    }
  }

  #reply(reply: CommandReply): 'stop' | undefined {
    if (typeof reply !== 'object') return reply
    this.#output.write(reply, this.#output.replies)
    return undefined
  }

  /**
   * Emits `services` events. While one is unread, later changes are coalesced into a single event.
   */
  #watchServers(): () => void {
    const unread = new MemoryLimit(1)
    let state: 'idle' | 'due' | 'ended' = 'idle'
    const emitServices = async (): Promise<void> => {
      if (state !== 'idle') return
      state = 'due'
      await unread.ready()
      if (state !== 'due') return
      state = 'idle'
      const found = servers(this.#lyre).map(serverToJson)
      this.#output.write({ event: 'services', time: Date.now(), servers: found }, unread)
    }
    const unwatch = watchServers(this.#lyre, () => void emitServices())
    return () => {
      state = 'ended'
      unwatch()
    }
  }
}

/**
 * Whether more answers may follow this invalid one. That needs the key `done`, or an unknown key,
 * which may be a misspelt `done`.
 */
function mayGoOn(line: Uint8Array): boolean {
  const mentionsDone = Buffer.from(line.buffer, line.byteOffset, line.length).includes('"done"')
  return mentionsDone || hasOtherKey(line, ['answer', 'value', 'error'])
}
