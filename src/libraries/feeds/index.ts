/**
 * Messages that survive restarts and absent readers.
 * @module lyre/feeds
 */

import { createAsyncStore } from '../../host/system/async-store.ts'
import { systemHost } from '../../host/system/index.ts'
import type { AsJson, Lyre, PartlyJson } from '../kit.ts'
import { checkNode } from '../kit.ts'
import { saveFeedWith } from './archive/save-feed.ts'
import type { HandlerCalls } from './context.ts'
import { openFeedWith } from './open.ts'
import type { Feed, FeedOptions, SaveFeedOptions } from './types.ts'

export type { ArchiveGap } from '../../../protocol/feeds/archive-gaps.ts'
export type { SavedEntry } from '../../../protocol/feeds/archive-lines.ts'
export {
  type ExportFeedOptions,
  type ExportTime,
  exportFeed,
  type FeedExport,
  type FeedSummary,
} from './archive/export-feed.ts'
export { DeliveryError, FeedFullError, IncompleteExportError } from './errors.ts'
export { findFeeds, listFeeds } from './status.ts'
export type {
  AppendOptions,
  ExportCoverage,
  ExportDoubt,
  ExportGap,
  Feed,
  FeedEntry,
  FeedEvents,
  FeedGap,
  FeedOptions,
  FeedStatus,
  FeedWaitOptions,
  FeedWithheld,
  FieldSummary,
  PeerFeedStatus,
  ReadOptions,
  SaveFeedOptions,
  SetAsideEntry,
  SummaryRow,
} from './types.ts'

const calls: HandlerCalls = createAsyncStore<object>

/**
 * Opens a feed: a log on the disk of each writer, which readers fetch whenever they meet the writer
 * or a keeper. It starts the node, because only a started node has its state folder for itself. The
 * feed closes when the node stops.
 * @param name 1 to 128 bytes of UTF-8 without control characters. Nodes with the same name share
 *   the feed.
 * @typeParam Value what the entries are. Only the option `schema` checks that. Without one, readers
 *   get a Date as a string.
 * @typeParam Input what append() takes, if the `schema` has defaults or transforms.
 * @throws UsageError if an argument is wrong, the node has no `state` or is stopping, or the feed
 *   is open; the errors of start() and of the disk.
 */
export function openFeed<Value = unknown, Input = Value>(
  lyre: Lyre,
  name: string,
  options?: Omit<FeedOptions, 'schema'> & { readonly schema?: undefined },
): Promise<Feed<AsJson<Value>, PartlyJson<Input>>>
/** Opens a feed whose readers get what its `schema` returns. */
export function openFeed<Value = unknown, Input = Value>(
  lyre: Lyre,
  name: string,
  options?: FeedOptions<Value, Input>,
): Promise<Feed<Value, Input>>
export function openFeed(lyre: Lyre, name: string, options: FeedOptions = {}): Promise<Feed> {
  return openFeedWith(calls, lyre, name, options)
}

/**
 * Reads a feed into files of JSON lines: `00000001.ndjson` and so on. Each entry is written once,
 * also if the power fails or the feed repeats it. Gaps go to `gaps-00000001.ndjson` and so on. No
 * file name is used twice. It resolves when the signal is aborted or the feed closes.
 * @throws UsageError if an option is wrong, or a node already saves to that folder; the errors of
 *   the disk. The next call goes on with the entry that failed.
 */
export async function saveFeed(lyre: Lyre, feed: Feed, options: SaveFeedOptions): Promise<void> {
  checkNode(lyre, 'saveFeed()')
  const host = lyre.disk === systemHost.disk ? systemHost : lyre.host
  await saveFeedWith(host.storage, lyre, feed, options)
}
