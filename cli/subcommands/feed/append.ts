// `lyre feed append`: adds a value, or each line of standard input, and then gives other nodes time
// to fetch the entries.

import { andMore } from '../../../protocol/base/short-lists.ts'
import { listNames, sanitize } from '../../../src/base/wording.ts'
import { TimeoutError, UsageError } from '../../../src/index.ts'
import { parseData } from '../../../src/json-lines/argument-parser.ts'
import { type BadLine, isBlank, readLines } from '../../../src/json-lines/line-reader.ts'
import { type HandOverLimits, handOver } from '../../../src/libraries/feeds/hand-over.ts'
import { DeliveryError, type Feed, openFeed } from '../../../src/libraries/feeds/index.ts'
import { formatDuration, parseDuration, SCAN_WAIT_MS } from '../../shared/flags.ts'
import { findName, hintsOfSearch, withPeer } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { find, type Visit } from '../../shared/subcommand-runner.ts'
import { onQueue, startWhenFree, visitWhenFree } from './append-queue.ts'
import {
  type FeedSettings,
  feedOptions,
  isFolderInUse,
  isForbidden,
  KEEPER_FLAG,
  parseWait,
  visitFeeds,
  withoutNetwork,
  withStore,
} from './settings.ts'

/** The flags of `lyre feed append`. */
interface AppendSettings extends FeedSettings {
  /** The only reader that gets the entries. */
  readonly peer?: string
  /** Milliseconds. */
  readonly expires?: number
  /** Milliseconds. */
  readonly wait?: number
  readonly confirm?: true
}

/** Parses an argument or an input line, and appends its value. */
type Append = (line: string) => Promise<void>

const WAIT_MS = 5_000
/**
 * The default wait with --confirm. Readers confirm entries without --peer only when they save their
 * position, every few seconds.
 */
const CONFIRM_MS = 15_000
/** The largest entry. */
const LINE_BYTES_MAX = 262_144

/** Declares the flags and the action of `lyre feed append`. */
export function declareAppend(subcommand: Subcommand): void {
  subcommand
    .argument('<feed>', 'the name of the feed')
    .argument('<value>', 'JSON, or else a string; - appends each line of input')
  withPeer(subcommand, 'only the reader with this name or uuid gets it', {
    alias: '--to <peer>',
    prefix: ['feed'],
  })
  const [usual, long, scan] = [WAIT_MS, CONFIRM_MS, SCAN_WAIT_MS].map(formatDuration)
  const wait = `time for other nodes; progress extends only the default (default ${usual}; ${long} with --confirm, ${scan} with --scan)`
  withStore(subcommand, [
    ['--expires <duration>', 'readers skip it after this time', parseDuration],
    ['--confirm', 'fail unless a reader has finished it in time'],
    ['--wait <duration>', wait, parseWait],
    KEEPER_FLAG,
  ]).addHelpText(
    'after',
    `
The entry is safe as soon as it is in the folder of --state. Before it ends, the
command waits while running readers and keepers fetch what is there. The rest
leaves with a later call.

Examples:
  lyre feed append farm 21.5 --state sensor
  vmstat 5 | lyre feed append load - --state server --sync 30s
  lyre feed append farm open --peer valve --expires 10m --confirm --state panel

Exit codes: 0: all is stored; 1: an entry is not stored, not confirmed, not
allowed, or was deleted before it left; 2: wrong usage.`,
  )
  subcommand.setAction(appendValues)
}

async function appendValues(
  settings: AppendSettings,
  io: ProcessIo,
  name: string,
  word: string,
): Promise<number> {
  const { confirm, memory, scan } = settings
  const { wait = confirm ? CONFIRM_MS : scan ? SCAN_WAIT_MS : WAIT_MS } = settings

  const act = async (visit: Visit, limits: Omit<HandOverLimits, 'signal'>) => {
    const { lyre, signal, printJson, warn, printError } = visit
    const reader = settings.peer && { peer: await findName(visit, settings.peer) }
    const feed = await openFeed(lyre, name, feedOptions(settings))

    try {
      const appender = appenderOf(feed, visit, { ...settings, ...reader, wait: limits.leastMs })
      let isEmpty = true
      const append: Append = (line) => {
        isEmpty = false
        return appender(line)
      }
      let isWhole = true
      if (word === '-') isWhole = await appendLines(linesOf(io, signal), append, visit)
      else await append(word)

      const outcome = await awaitFetch(feed, visit, limits, memory)
      const isFetched = outcome === true
      printJson({ reply: 'fetched', feed: name, isFetched })

      if (outcome instanceof DeliveryError) {
        printError(outcome.message)
        return 1
      }
      if (!isFetched && memory) {
        printError(
          'no reader or keeper has fetched the entries, and --memory does not keep them',
          hintsOfSearch(lyre),
        )
        return 1
      }
      if (!isFetched && isForbidden(lyre)) {
        printError('the entries are stored in --state, and wait there for the missing right', [])
        return 1
      }

      if (!isFetched && !signal.aborted) {
        const lacking = feed.status().readers.filter(({ backlog }) => backlog > 0)
        const names = lacking.map((reader) => sanitize(reader.name))
        const notYet =
          names.length > 0
            ? `the entries wait in --state for these readers: ${listNames(names)}`
            : 'no reader or keeper has fetched the entries yet; they wait in --state'
        warn(
          isEmpty
            ? 'nothing was appended, because the input had no value; entries of earlier calls still wait in --state'
            : notYet,
        )
      }
      return isWhole ? 0 : 1
    } finally {
      await feed.close()
    }
  }

  let isOffline = false
  const code = await visitWhenFree(settings, io, async (visit) => {
    try {
      await startWhenFree(visit, name, wait)
    } catch (error) {
      if (memory || visit.signal.aborted || isFolderInUse(error)) throw error
      visit.warn(`the node cannot start, so entries are only stored: ${(error as Error).message}`)
      isOffline = true
      return 1
    }
    return act(visit, { leastMs: wait, timeoutMs: settings.wait })
  })
  if (!isOffline) return code

  // Store the entries without a network, so that a missing WiFi adapter does not lose a sensor
  // reading.
  return visitFeeds(withoutNetwork(settings), io, async (visit) => {
    await startWhenFree(visit, name, wait)
    return act(visit, { leastMs: 0, timeoutMs: 0 })
  })
}

function appenderOf(
  feed: Feed,
  { lyre, signal, printJson, warn }: Visit,
  { peer: to, expires: expiresMs, confirm, wait: timeoutMs }: AppendSettings,
): Append {
  const warned = new Set<string>()
  return async (line) => {
    const { value, warning } = parseData(line, lyre.limits.jsonBytesMax)
    if (warning !== undefined && !warned.has(warning)) {
      warned.add(warning)
      warn(`the value ${warning}`)
    }

    const id = await feed.append(value, { to, expiresMs })
    printJson({ reply: 'append', feed: feed.name, id })
    if (!confirm) return

    try {
      await feed.delivered(id, { signal, timeoutMs })
    } catch (error) {
      if (!(error instanceof TimeoutError)) throw error
      const reader = to === undefined ? 'no reader has' : `${sanitize(to)} has not`
      throw new DeliveryError(`${reader} confirmed ${id} in time (--wait); it may still arrive`)
    }
    printJson({ reply: 'delivered', feed: feed.name, id })
  }
}

/** The lines of standard input, until it ends or a signal arrives. */
async function* linesOf(
  { input }: ProcessIo,
  signal: AbortSignal,
): AsyncGenerator<(string | BadLine)[], void> {
  const leave = () => input.destroy()
  signal.addEventListener('abort', leave)
  try {
    if (!signal.aborted) yield* readLines(input, LINE_BYTES_MAX)
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    signal.removeEventListener('abort', leave)
  }
}

/**
 * Lines that arrive together share one fsync. A bad line or a full disk does not end the command,
 * because later lines may succeed.
 * @returns whether all lines were appended.
 */
async function appendLines(
  chunks: AsyncIterable<(string | BadLine)[]>,
  append: Append,
  { output, signal, printError }: Visit,
): Promise<boolean> {
  let isWhole = true
  let lineCount = 0

  for await (const lines of chunks) {
    const appending = lines.map(async (line) => {
      try {
        if (typeof line !== 'string') throw new UsageError(line.message)
        if (!isBlank(line)) await append(line)
      } catch (error) {
        return error === signal.reason ? 'not confirmed' : sanitize((error as Error).message)
      }
      return undefined
    })

    const failures = new Map<string, number[]>()
    for (const reason of await Promise.all(appending)) {
      lineCount++
      if (reason === undefined) continue
      if (!failures.has(reason)) failures.set(reason, [])
      failures.get(reason)?.push(lineCount)
    }

    for (const [reason, [first, ...others]] of failures) {
      printError(`line ${first}${andMore(others.length)}: ${reason}`, [])
      isWhole = false
    }

    await output.ready()
  }
  return isWhole
}

/**
 * Waits until a keeper or the readers have fetched the entries.
 * @returns false on timeout, on a signal, or if another process takes over; the error if entries
 *   were deleted first.
 */
async function awaitFetch(
  feed: Feed,
  visit: Visit,
  limits: Omit<HandOverLimits, 'signal'>,
  isInMemory = false,
): Promise<boolean | DeliveryError> {
  const { lyre, network } = visit
  const leaving = new AbortController()
  const signal = AbortSignal.any([visit.signal, leaving.signal])
  const endWatch = isInMemory ? undefined : onQueue(visit, feed.name, () => leaving.abort())

  try {
    // Also wait in find() until all nodes have answered the beacon, so that the fastest reader does
    // not end the command early.
    const search = { network, timeoutMs: limits.leastMs, signal, poll: () => lyre.peers()[0] }
    const [isFetched] = await Promise.all([
      handOver(feed, { ...limits, signal }),
      find(lyre, search).catch(() => {}),
    ])
    return isFetched
  } catch (error) {
    if (error instanceof DeliveryError) return error
    throw error
  } finally {
    endWatch?.()
  }
}
