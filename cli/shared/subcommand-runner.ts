// Runs a subcommand with its node and its output, and closes both afterwards. A "visit" is such a
// run with a short-lived node, as in `lyre peers`, `send`, `watch`, `trace`, `doctor` and `bench`.

import type { Writable } from 'node:stream'
import {
  createCollector,
  createLyre,
  type FindOptions,
  hideSecrets,
  type Lyre,
  type LyreOptions,
  type Synced,
  TimeoutError,
  UsageError,
} from '../../src/index.ts'
import type { JsonLine } from '../../src/json-lines/event-lines.ts'
import { describeMissing } from '../../src/visitors/incomplete-results.ts'
import { asVisitor } from '../../src/visitors/visitor-headers.ts'
import { JsonOutput } from '../terminal/json-output.ts'
import type { Output } from '../terminal/output.ts'
import { wrapLine } from '../terminal/text-width.ts'
import { hintAtDev } from './dev-hint.ts'
import { hintsOf, warningLines } from './event-formatter.ts'
import { type NodeSettings, nodeOptions } from './flags.ts'
import { serveMetrics } from './metrics-server.ts'
import type { Network, ProcessIo } from './process-io.ts'

/** The output and timing helpers of a running subcommand. */
export interface VisitHooks {
  readonly network: Network
  readonly output: Output
  /**
   * Aborted by a process signal, with the exit code as its reason, or when the reader closes the
   * output.
   */
  readonly signal: AbortSignal
  /** Prints a line of text, unless `--json` was given. */
  print(line: string): void
  /** Prints a line of JSON, if `--json` was given. */
  printJson(line: JsonLine): void
  /**
   * Writes the reason of a failure to standard error, with hints.
   * @param fields are added to its line of JSON.
   */
  printError(why: string, hints?: readonly string[], fields?: JsonLine): void
  /** Writes a warning to standard error. */
  warn(what: string): void
  /** Resolves after `ms` milliseconds, or rejects with the signal's reason. */
  pause(ms: number): Promise<void>
}

/** The context of a subcommand that runs a short-lived node. */
export interface Visit extends VisitHooks {
  /** The node has joined its groups, and is not started yet. */
  readonly lyre: Lyre
  /**
   * Calls `poll` whenever a peer enters or joins a group, until `poll` returns a result. Then waits
   * for the remaining nodes until the timeout at most.
   * @returns the last result of `poll`.
   * @throws TimeoutError after `timeoutMs`; the signal's reason on abort.
   */
  find<Found>(options: Search<Found>): Promise<Found>
  /**
   * Like find(), but finding nothing is not an error, and the result also lists the nodes that have
   * not answered.
   */
  search<Found>(options: Search<Found>): Promise<Searched<Found>>
  /**
   * Waits for a complete answer. Without one, it names the missing nodes on standard error, and the
   * command ends with 1.
   * @param ask `lyre.synced()`, or a function such as `findServers()`.
   * @param wait the value of --wait: the minimum search time.
   */
  gather<Answer extends Synced>(
    ask: (options: FindOptions) => Promise<Answer>,
    wait?: number | undefined,
  ): Promise<Answer>
}

/** What find() looks for. */
interface Search<Found> {
  readonly timeoutMs: number
  readonly poll: () => Found | undefined
  /** Wait only for the members of this group. */
  readonly group?: string | undefined
  /** Wait only for nodes with this name. */
  readonly name?: string
  /** If true, `timeoutMs` does not limit the wait for nodes already discovered. */
  readonly isPatient?: boolean
}

/** The last result of a search's `poll`, and the nodes that have not answered. */
interface Searched<Found> extends Synced {
  readonly found: Found | undefined
}

/** Warnings about the node itself. Every subcommand writes them to standard error. */
export const OWN_WARNINGS: readonly string[] = [
  'group-wildcard',
  'state-unwritten',
  'disk-volatile',
  'state-copied',
  'no-interface',
  'scan-refused',
  'not-dialled',
  'stop-hook-failed',
  'forbidden',
  'device-refused',
  'devices-unsaved',
]

/** The network of this machine, in real time. */
export const REAL_NETWORK: Network = {
  get now() {
    return performance.now()
  },
  schedule(ms, callback) {
    const timer = setTimeout(callback, ms)
    return () => clearTimeout(timer)
  },
  createLyre,
  createCollector,
}

/**
 * Runs a subcommand with a short-lived visitor node, and always stops the node afterwards.
 * @param settings `options`: more options for the node, which by default wants no values.
 *   `isObserver`: see asVisitor().
 * @returns the exit code, like perform().
 */
export async function visit(
  settings: NodeSettings & { readonly options?: LyreOptions; readonly isObserver?: boolean },
  io: ProcessIo,
  act: (visit: Visit) => Promise<number>,
): Promise<number> {
  const { network = REAL_NETWORK, errors } = io
  const options = { want: [], ...nodeOptions(settings), ...settings.options }
  const lyre = network.createLyre(asVisitor(options, settings.isObserver))

  try {
    for (const group of settings.group ?? []) lyre.join(group)
    return await perform(settings, io, async (context) => {
      showOwnWarnings(lyre, context)
      hintAtDev(lyre, settings, io)
      await serveMetrics(settings, () => lyre, errors)

      let isComplete = true
      const code = await act({
        ...context,
        lyre,
        printError: (why, hints = defaultHints(lyre), fields = {}) =>
          context.printError(why, hints, fields),
        find: (options) => find(lyre, { ...options, network, signal: context.signal }),
        search: (options) => search(lyre, { ...options, network, signal: context.signal }),
        gather: async (ask, wait = 0) => {
          const endAt = network.now + wait
          let answer = await ask({ signal: context.signal })
          if (network.now < endAt) {
            await context.pause(endAt - network.now)
            answer = await ask({ signal: context.signal })
          }
          if (!answer.isComplete) context.warn(describeMissing(answer))
          isComplete &&= answer.isComplete
          return answer
        },
      })
      return code === 0 && !isComplete ? 1 : code
    })
  } finally {
    await lyre.stop()
  }
}

/**
 * Advice about the network fits only if a node was not found. So an error gets it only if there is
 * no peer at all, or if it is about a search and passes hintsOfSearch().
 */
function defaultHints(lyre: Lyre): string[] {
  return lyre.peers().length === 0 ? hintsOf(lyre.diagnostics()) : []
}

/**
 * Runs a subcommand, and provides its output helpers.
 * @returns the exit code of the subcommand or of the signal that ended it, or 1 if the reader
 *   closed the output.
 */
export async function perform(
  settings: { readonly json?: true },
  { network = REAL_NETWORK, output: stdout, errors, signal }: ProcessIo,
  act: (context: VisitHooks) => Promise<number>,
): Promise<number> {
  const leaving = new AbortController()
  const output = new JsonOutput(stdout, () => leaving.abort(1), errors)
  const leave = () => leaving.abort(signal.reason)
  signal.addEventListener('abort', leave)
  if (signal.aborted) leave()

  const json = settings.json === true
  try {
    const code = await act({
      network,
      output,
      signal: leaving.signal,
      print: (line) => json || output.write(`${wrapToTerminal(line, stdout)}\n`),
      printJson: (line) => json && output.writeLine(line),
      printError: (reason, hints = [], fields = {}) => {
        const why = hideSecrets(reason)
        const line = { event: 'error', time: Date.now(), message: why, code: 'ERR_LYRE_FAILED' }
        if (json) output.writeLine({ ...line, ...fields })
        const lines = [`lyre: ${why}`, ...hints.map((hint) => `  ${hint}`)]
        errors.write(`${lines.join('\n')}\n`)
      },
      warn: (what) => void errors.write(`lyre: ${hideSecrets(what)}\n`),
      pause: (ms) => pauseOrThrow(ms, leaving.signal, network),
    })

    // Check for a broken pipe before the flush, because a reader that closes the pipe later has
    // read everything.
    if (output.broken) return 1
    await output.ready()
    return code
  } catch (error) {
    // On abort, every pending promise rejects with the signal's reason, which is the exit code.
    if (!leaving.signal.aborted || error !== leaving.signal.reason) throw error
    return Number(leaving.signal.reason)
  } finally {
    signal.removeEventListener('abort', leave)
    output.release()
  }
}

/**
 * Prints OWN_WARNINGS. Call it before the node starts, because most of them are emitted during the
 * start.
 */
export function showOwnWarnings(lyre: Lyre, { warn }: VisitHooks): void {
  lyre.on('warning', (warning) => {
    // Only this warning contains names from peers, which have to be sanitized, and needs its remedy
    // printed.
    if (warning.code === 'state-copied') warn(warningLines(warning).join('\n'))
    else if (OWN_WARNINGS.includes(warning.code)) warn(warning.text)
  })
}

/** Word-wraps the lines that are wider than the terminal. */
export function wrapToTerminal(
  text: string,
  { columns }: Writable & { readonly columns?: number },
): string {
  // Serial consoles have 0 columns.
  if (!columns) return text
  const lines = text.split('\n').map((line) => wrapLine(line, { columns, indent: 2 }))
  return lines.join('\n')
}

/** Like find() in `Visit`, for a subcommand that is not a visitor. */
export async function find<Found>(
  lyre: Lyre,
  options: Search<Found> & { readonly signal: AbortSignal; readonly network?: Network },
): Promise<Found> {
  const { found } = await search(lyre, options)
  if (found !== undefined) return found
  throw new TimeoutError(`nothing was found in ${options.timeoutMs} ms`)
}

/** Like search() in `Visit`, for a subcommand that is not a visitor. */
export async function search<Found>(
  lyre: Lyre,
  options: Search<Found> & { readonly signal: AbortSignal; readonly network?: Network },
): Promise<Searched<Found>> {
  const { signal, timeoutMs, poll, group, name, isPatient, network = REAL_NETWORK } = options
  const endAt = network.now + timeoutMs
  const leftMs = () => Math.max(0, endAt - network.now)
  for (;;) {
    const synced = await lyre.synced({
      group,
      name,
      signal,
      timeoutMs: isPatient ? undefined : leftMs(),
    })
    const found = poll()
    if (found !== undefined || leftMs() === 0) return { ...synced, found }
    await untilFound(lyre, { signal, timeoutMs: leftMs(), poll, network })
    // After a match, loop and sync again, because more nodes may have started late.
    if (poll() === undefined) return { ...synced, found }
  }
}

/** Resolves when `poll` has a result, or after `timeoutMs`. */
function untilFound(
  lyre: Lyre,
  options: Search<unknown> & { readonly signal: AbortSignal; readonly network: Network },
): Promise<void> {
  const { signal, timeoutMs, poll, network } = options
  return new Promise((resolve, reject) => {
    const end = () => {
      cancelLate()
      lyre.off('enter', check).off('join', check)
      signal.removeEventListener('abort', end)
      if (signal.aborted) reject(signal.reason)
      else resolve()
    }
    const check = () => (signal.aborted || poll() !== undefined) && end()
    const cancelLate = network.schedule(timeoutMs, end)
    lyre.on('enter', check).on('join', check)
    signal.addEventListener('abort', end)
    check()
  })
}

/** Resolves after `ms` milliseconds, or rejects with the signal's reason. */
export function pauseOrThrow(
  ms: number,
  signal: AbortSignal,
  network: Network = REAL_NETWORK,
): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted()
    const abort = () => {
      cancel()
      reject(signal.reason)
    }
    const cancel = network.schedule(ms, () => {
      signal.removeEventListener('abort', abort)
      resolve()
    })
    signal.addEventListener('abort', abort)
  })
}

/** Joins a group that a peer is in, unless the node is already in too many groups. */
export function tryJoin(lyre: Lyre, group: string): void {
  try {
    lyre.join(group)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
  }
}

/**
 * Resolves like `promise`, or with undefined on abort. Avoids Promise.race(), which leaks every
 * result if one promise is long-lived.
 */
export function unlessAborted<Result>(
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
