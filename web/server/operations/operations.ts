// The commands of the Operate view, and which of them a server allows.

import { type Lyre, UsageError } from '../../../src/index.ts'
import {
  BOOLEAN,
  COUNT,
  type Command,
  field,
  NAME,
  objectOf,
  type Shape,
  TEXT,
  TRUE,
} from '../../../src/json-lines/command-schemas.ts'
import type { ExportQuery, HistoryQuery } from '../../shared/feeds.ts'
import type { FailedJobsQuery } from '../../shared/jobs.ts'
import type { Invocation, OfferKey } from '../../shared/operations.ts'
import type { Point, PointsQuery } from '../../shared/values.ts'
import {
  CONFLICTS_QUERY,
  MAP_CHECK,
  MAP_QUERY,
  STRANDED_QUERY,
  TAB_MAP_CHANGES,
  type TabMaps,
} from '../maps/tab-maps.ts'
import type { NodeDescriptions } from '../node-descriptions.ts'
import { ReplyDiff } from '../reply-diff.ts'
import { mayTab } from '../tab-rights.ts'
import { POINTS_QUERY } from '../view-models/view-query.ts'
import type { Downloads } from './downloads.ts'
import { listFailedJobs } from './failed-jobs.ts'
import { FeedExports } from './feed-exports.ts'
import { FeedTails } from './feed-tails.ts'
import { OfferedFiles } from './offered-files.ts'
import { membersOf, Overviews } from './overview.ts'
import { OwnCaller, PageCalls } from './page-calls.ts'
import { readValue } from './value-texts.ts'

const ARGUMENTS_MAX = 64
const OFFER = objectOf({ needed: { id: NAME, group: NAME }, optional: { name: TEXT, from: TEXT } })
const TIME = field('a number', Number.isFinite)
const RANGE = { feed: NAME, peer: NAME, since: TIME, until: TIME, timeZone: NAME }
const KEYS = field(
  'an array of strings',
  (value) => Array.isArray(value) && value.every((key) => typeof key === 'string'),
)
const WORDS = field(
  `an array of up to ${ARGUMENTS_MAX} strings`,
  (value) =>
    Array.isArray(value) &&
    value.length <= ARGUMENTS_MAX &&
    value.every((word) => typeof word === 'string'),
)

/** The commands that a read-only page may also use. */
const QUERIES: Readonly<Record<string, Shape>> = {
  overview: { needed: { overview: TRUE } },
  offerFiles: { needed: { offerFiles: OFFER }, optional: { search: TEXT } },
  offerMembers: { needed: { offerMembers: OFFER } },
  points: { needed: { points: POINTS_QUERY } },
  feedTail: { needed: { feedTail: NAME } },
  mapChanges: MAP_QUERY,
  mapStranded: STRANDED_QUERY,
  mapConflicts: CONFLICTS_QUERY,
  mapForbidden: { needed: { mapForbidden: NAME, keys: KEYS } },
}

/**
 * The schema of each command, for checkCommand(). Their replies are described in
 * web/shared/operations.ts.
 */
export const OPERATION_COMMANDS: Readonly<Record<string, Shape>> = {
  ...QUERIES,
  invoke: {
    needed: {
      invoke: objectOf({
        needed: { id: COUNT, service: NAME, method: NAME, args: WORDS },
        optional: { node: NAME, isConfirmed: BOOLEAN, startBy: TIME },
      }),
    },
  },
  failedJobs: {
    needed: {
      failedJobs: objectOf({
        needed: { id: COUNT, service: NAME, node: NAME },
        optional: { after: COUNT, startBy: TIME },
      }),
    },
  },
  nextOf: { needed: { nextOf: COUNT } },
  cancelCall: { needed: { cancelCall: COUNT } },
  download: { needed: { download: OFFER }, optional: { file: TEXT, timeZone: TEXT } },
  feedExport: {
    needed: {
      feedExport: objectOf({ needed: { ...RANGE, file: NAME }, optional: { titles: BOOLEAN } }),
    },
  },
  feedHistory: { needed: { feedHistory: objectOf({ needed: { ...RANGE, every: NAME } }) } },
  downloadEnd: { needed: { downloadEnd: NAME } },
  dismiss: { needed: { dismiss: TEXT } },
  restoreDismissed: { needed: { restoreDismissed: TRUE } },
  readValue: { needed: { readValue: TEXT, expires: TEXT } },
  mapCheck: MAP_CHECK,
  ...TAB_MAP_CHANGES,
}

/** The server's objects and settings that the commands of the Operate view need. */
export interface OperationsOptions {
  readonly lyre: Lyre
  readonly canAct: boolean
  readonly downloads: Downloads
  readonly maps: TabMaps
  readonly descriptions: NodeDescriptions
  /** Removes a node that is gone from the page. `*` removes all of them. */
  readonly dismiss: ((id: string) => void) | undefined
  /** Shows all dismissed problems again. */
  readonly restoreDismissed: (() => void) | undefined
  /** The history of a row of values. */
  readonly points: ((query: PointsQuery) => Point[]) | undefined
}

/** What one tab does in the Operate view. */
export interface TabOperations {
  /**
   * Runs one of OPERATION_COMMANDS.
   * @throws UsageError if it is an action, and the page is read-only.
   */
  run(command: Command): unknown
  /** Cancels its calls. */
  close(): void
}

/** @returns a function that gives a new tab its operations. */
export function createOperations(options: OperationsOptions): () => TabOperations {
  const { lyre, canAct, downloads, maps, dismiss, restoreDismissed, points } = options
  const overviews = new Overviews(lyre, options.descriptions)
  const tails = new FeedTails(lyre)
  const offers = new OfferedFiles(lyre)
  const ownCaller = new OwnCaller(lyre)

  return () => {
    const calls = new PageCalls(lyre, ownCaller)
    const feedExports = new FeedExports(downloads, ownCaller)
    const changes = new ReplyDiff()

    const run = ({ type, fields }: Command): unknown => {
      if (!canAct && !Object.hasOwn(QUERIES, type)) {
        throw new UsageError(
          'this page only shows, because its server has readOnly (--read-only), or peersMax (--peers-max) is 0',
        )
      }

      const { [type]: value, search, file, timeZone, expires } = fields
      switch (type) {
        case 'overview':
          return changes.of(overviews.get())
        case 'offerFiles':
          return offers.search(value as OfferKey, search as string | undefined)
        case 'offerMembers':
          return membersOf(offers.find(value as OfferKey))
        case 'points':
          return points?.(value as PointsQuery)
        case 'readValue':
          return readValue(value as string, expires as string, lyre.limits.jsonBytesMax)
        case 'feedTail':
          return tails.get(value as string)
        case 'feedExport':
          return feedExports.begin(value as ExportQuery)
        case 'downloadEnd':
          return downloads.endOf(value as string)
        case 'feedHistory':
          return feedExports.historyOf(value as HistoryQuery)
        case 'mapForbidden': {
          const { keys } = fields
          return (keys as string[]).filter((key) => !mayTab(lyre, 'write', `${value}/${key}`))
        }
        case 'mapCheck':
        case 'mapChanges':
        case 'mapStranded':
        case 'mapConflicts':
        case 'mapSet':
        case 'mapDelete':
        case 'mapSynced':
          return maps.run({ type, fields })
        case 'invoke':
          return calls.invoke(value as Invocation)
        case 'failedJobs':
          return listFailedJobs(calls, value as FailedJobsQuery)
        case 'nextOf':
          return calls.next(value as number)
        case 'cancelCall':
          return calls.cancel(value as number)
        case 'download':
          return offers
            .list(value as OfferKey)
            .then((listed) =>
              downloads.allow(listed, file as string | undefined, timeZone as string | undefined),
            )
        case 'restoreDismissed':
          return restoreDismissed?.()
        default:
          return dismiss?.(value as string)
      }
    }

    const close = (): void => {
      calls.close()
      feedExports.close()
    }
    return { run, close }
  }
}
