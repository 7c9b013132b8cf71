// `lyre feed read`: prints entries. An entry counts as read only after its line has been written.

import type { Writable } from 'node:stream'
import { sanitize } from '../../../src/base/wording.ts'
import { isRefused } from '../../../src/fleet/common/refusal.ts'
import { UsageError } from '../../../src/index.ts'
import { valueToJson } from '../../../src/json-lines/data.ts'
import { formatLine } from '../../../src/json-lines/event-lines.ts'
import {
  type FeedEntry,
  type FeedGap,
  openFeed,
  type ReadOptions,
} from '../../../src/libraries/feeds/index.ts'
import { integer } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { claimPosition } from './position-owner.ts'
import {
  type FeedSettings,
  feedOptions,
  KEEPER_FLAG,
  parseWait,
  visitFeeds,
  withStore,
} from './settings.ts'

/** The flags of `lyre feed read`. */
interface ReadSettings extends FeedSettings {
  readonly count?: number
  /** Milliseconds. */
  readonly idle?: number
  readonly from?: string
  readonly peek?: true
  readonly revoked?: ReadOptions['revoked']
  /** Milliseconds. */
  readonly orderWait?: number
}

/** Thrown to stop reading before the first entry, for `--count 0`. */
const ENOUGH = Symbol('enough')

const CAUSES: Readonly<Record<FeedGap['cause'], string>> = {
  retention: 'its limit of size or age has deleted them',
  damage: 'its disk has lost them',
}

/** Declares the flags and the action of `lyre feed read`. */
export function declareRead(subcommand: Subcommand): void {
  subcommand.argument('<feed>', 'the name of the feed')
  withStore(subcommand, [
    ['--count <n>', 'end after this many entries', integer(0)],
    ['--idle <duration>', 'end when all have answered and no entry came for this time', parseWait],
    ['--from <place>', 'move the position to start, now, or the id of an entry', String],
    ['--peek', 'only look, and leave the position as it is'],
    ['--revoked <action>', 'show or skip the entries of revoked devices', parseRevoked],
    [
      '--order-wait <duration>',
      'how long to wait for older entries that only offline nodes have',
      parseWait,
    ],
    KEEPER_FLAG,
  ]).addHelpText(
    'after',
    `
Each line has the writer's time, its name and the value. The next call with the
same --state goes on behind the last line that was written. After a crash, some
lines may come again: --json has an id by which you recognise them.
Writers remember such a reader until lyre feed forget. For a look, use --memory.

Without --revoked, it skips the entries of revoked devices, and exits with 1 if
there were any. It also exits with 1 if this machine is revoked.

Examples:
  lyre feed read farm --state logger
  lyre feed read farm --state logger --idle 5s --order-wait 10s --json
  lyre feed read farm --state logger --peek --from start --count 10
  lyre feed read farm --state logger --from now --count 0
  lyre feed read farm --memory
  lyre feed read audit --memory --peek --idle 3s --revoked show`,
  )
  subcommand.setAction(read)
}

function parseRevoked(text: string): ReadOptions['revoked'] {
  if (text === 'show' || text === 'skip') return text
  throw new UsageError('It has to be show or skip.')
}

function read(settings: ReadSettings, io: ProcessIo, name: string): Promise<number> {
  const { count, json, from, orderWait: orderWaitMs } = settings
  const { idle: idleMs = count === 0 ? 1 : undefined } = settings
  // --count 0 has to stop at the first entry, even one of a revoked device.
  const revoked = count === 0 ? 'show' : settings.revoked

  return visitFeeds(settings, io, async ({ lyre, signal, printJson, warn }) => {
    await lyre.start({ signal })
    const feed = await openFeed(lyre, name, feedOptions(settings))

    feed.on('gap', ({ writer, count, cause }) => {
      const entries = count === 1 ? '1 entry' : `${count} entries`
      warn(`${entries} of ${sanitize(writer)} will never arrive: ${CAUSES[cause]}`)
      printJson({ event: 'gap', time: Date.now(), feed: name, writer, count, cause })
    })
    let hasWithheld = false
    feed.on('withheld', (withheld) => {
      hasWithheld = true
      printJson({ event: 'withheld', time: Date.now(), feed: name, ...withheld })
    })

    const ending = new AbortController()
    const end = () => ending.abort()
    const mayTake = settings.name === undefined && !settings.peek && !settings.memory
    const owner = mayTake ? await claimPosition(lyre, feed) : undefined
    if (owner !== undefined) {
      warn(
        `the position in --state belongs to ${sanitize(owner)}, so this call only looks; add --name ${sanitize(owner)} to move it`,
      )
    }

    const options = {
      from,
      orderWaitMs,
      idleMs,
      revoked,
      peek: settings.peek ?? owner !== undefined,
    }
    let writtenCount = 0
    const printEntry = async (entry: FeedEntry) => {
      if (count === 0) throw ENOUGH
      await write(io.output, json ? jsonOf(name, entry) : lineOf(entry), signal)
      if (++writtenCount === count) end()
    }

    signal.addEventListener('abort', end)
    try {
      if (!signal.aborted) await feed.read(printEntry, { ...options, signal: ending.signal })
    } catch (error) {
      if (error !== signal.reason && error !== ENOUGH) throw error
    } finally {
      await feed.close()
    }

    if (isRefused(lyre) && lyre.peers().length === 0 && !signal.aborted) return 1
    if (hasWithheld && revoked === undefined) return 1
    return count === 0 && owner !== undefined ? 1 : 0
  })
}

/**
 * Writes text, and resolves when the operating system has accepted it.
 * @param signal must also abort when the output fails.
 * @throws the signal's reason.
 */
function write(output: Writable, text: string, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted()
    const abort = () => reject(signal.reason)
    signal.addEventListener('abort', abort)
    output.write(text, (error) => {
      if (error) return
      signal.removeEventListener('abort', abort)
      resolve()
    })
  })
}

function jsonOf(
  feed: string,
  { id, writer, to, writtenAt, ageMs, isRevoked, isLate, value }: FeedEntry,
): string {
  const entry = {
    feed,
    id,
    writer,
    to,
    writtenAt,
    ageMs,
    isRevoked,
    isLate,
    value: valueToJson(value),
  }
  return formatLine({ event: 'entry', time: Date.now(), ...entry })
}

/**
 * Formats an entry with its full value. Nothing is truncated, because each entry is printed only
 * once.
 */
function lineOf({ writtenAt, writer, to, isRevoked, value }: FeedEntry): string {
  const isPlain = typeof value === 'string' && !/[\n\r]/.test(value)
  const shown = isPlain ? `${value}\n` : `${JSON.stringify(valueToJson(value))}\n`
  const recipient = to === undefined ? '' : ` to ${sanitize(to)}`
  const mark = isRevoked ? ` (revoked)${recipient}` : ''
  return `${new Date(writtenAt).toJSON()}  ${sanitize(writer)}${mark}  ${shown}`
}
