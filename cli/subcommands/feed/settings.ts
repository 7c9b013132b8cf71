// The flags that the subcommands of `lyre feed` share, and the node and the feed that they
// describe.

import type { Command } from 'commander'
import { parseSize } from '../../../src/base/sizes.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { isRefused } from '../../../src/fleet/common/refusal.ts'
import { type Lyre, type LyreOptions, UsageError } from '../../../src/index.ts'
import type { FeedOptions } from '../../../src/libraries/feeds/index.ts'
import {
  type NodeSettings,
  parseDuration,
  parseTimeoutMs,
  USER_NAME,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { SharedFlag } from '../../shared/subcommand.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { defaultName } from '../../shared/user-identity.ts'

/** The flags of the subcommands that open a feed. */
export interface FeedSettings extends NodeSettings {
  /** Bytes. */
  readonly max?: number
  /** Milliseconds. */
  readonly keep?: number
  readonly whenFull?: FeedOptions['whenFull']
  /** Milliseconds. */
  readonly sync?: number
  readonly keeper?: true
  readonly memory?: true
  /** More options for the node. */
  readonly options?: LyreOptions
}

/** A flag, what it does, and its parser if it takes a value. */
export type FeedFlag = readonly [flags: string, what: string, parse?: (text: string) => unknown]

/** The --keeper flag, for subcommands in which storing copies is optional. */
export const KEEPER_FLAG: FeedFlag = ['--keeper', 'also store copies for absent readers']

const BYTES_MIN = 65_536
/**
 * These warnings are not printed, because the subcommands already report them as a gap and as an
 * error.
 */
const REPORTED_BY_SUBCOMMANDS: readonly string[] = ['feed-gap', 'feed-full']

const STORE_FLAGS: readonly FeedFlag[] = [
  ['--max <size>', 'delete the oldest entries beyond this size (at first 64M)', parseSize],
  ['--keep <duration>', 'delete entries after this time; forever ends that', parseKeep],
  ['--when-full <action>', 'delete unread entries (at first), or refuse new ones', parseWhenFull],
  ['--sync <duration>', 'spare an SD card: a crash may lose so much time', parseWait],
  ['--memory', 'keep everything in memory, without --state'],
]

/** A time to wait, in milliseconds. 0 needs no unit. */
export function parseWait(text: string): number {
  return text === '0' ? 0 : parseTimeoutMs(text)
}

function parseKeep(text: string): number {
  if (text === 'forever') return Number.POSITIVE_INFINITY
  const ms = parseDuration(text)
  if (ms >= 1) return ms
  throw new UsageError('It has to be at least 1ms.')
}

function parseWhenFull(text: string): FeedOptions['whenFull'] {
  if (text === 'delete' || text === 'refuse') return text
  throw new UsageError('It has to be delete or refuse.')
}

/**
 * Adds flags whose variables are the same for all subcommands of `lyre feed`, such as
 * LYRE_FEED_MAX.
 */
function withFeedFlags(command: Command, flags: readonly FeedFlag[]): Command {
  for (const [flag, what, parse] of flags) {
    const option = new SharedFlag(flag, what, ['feed'])
    command.addOption(parse === undefined ? option : option.argParser(parse))
  }
  return command
}

/** Adds the subcommand's `own` flags, and then those shared by all subcommands that open a feed. */
export function withStore(command: Command, own: readonly FeedFlag[]): Command {
  withFeedFlags(command, [...own, ...STORE_FLAGS])
  return withNetwork(withMetrics(withJson(withName(command, USER_NAME))))
}

/** Converts flags into the options of a feed. */
export function feedOptions({
  max,
  keep,
  whenFull,
  sync,
  keeper,
  memory,
}: FeedSettings): FeedOptions {
  return { bytesMax: max, keepMs: keep, whenFull, syncMs: sync, keeper, memory }
}

/** Runs a subcommand with a node that can open feeds, and shows their warnings. */
export function visitFeeds(
  settings: FeedSettings,
  io: ProcessIo,
  act: (visit: Visit) => Promise<number>,
): Promise<number> {
  const { name = defaultName(), state, memory, max } = settings
  if (state === undefined && !memory) {
    throw new UsageError('a feed needs a folder: add --state FOLDER, or --memory to keep nothing')
  }
  if (max !== undefined && max < BYTES_MIN) throw new UsageError('--max has to be at least 64k')
  return visit({ ...settings, name }, io, (visit) => {
    visit.lyre.on(
      'warning',
      ({ code, text }) =>
        code.startsWith('feed-') &&
        !REPORTED_BY_SUBCOMMANDS.includes(code) &&
        visit.warn(sanitize(text)),
    )
    return act(visit)
  })
}

/** Whether the device list has refused this node or its action. A warning has already said why. */
export function isForbidden(lyre: Lyre): boolean {
  const own = lyre.device?.name
  return (
    isRefused(lyre) ||
    lyre.problems().some(({ code, subject }) => code === 'forbidden' && subject === own)
  )
}

/** Whether an error means that another process is using the state folder. */
export function isFolderInUse(error: unknown): error is UsageError {
  return error instanceof UsageError && error.resource?.type === 'locked-folder'
}

/** The settings of an offline node, which only opens the state folder. */
export function withoutNetwork(settings: FeedSettings): FeedSettings {
  const isKept = ([flag]: [string, unknown]) => ['name', 'state', 'key', 'json'].includes(flag)
  const kept = Object.fromEntries(Object.entries(settings).filter(isKept))
  return { ...kept, options: { interface: '127.0.0.1', beacon: false } }
}
