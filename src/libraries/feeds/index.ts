// The entry `lyre/feeds`: messages that survive restarts and absent readers.

import { createAsyncStore } from '../../system/async-store.ts'
import type { Lyre } from '../kit.ts'
import type { HandlerCalls } from './context.ts'
import { openFeedWith } from './open.ts'
import type { Feed, FeedOptions } from './types.ts'

export { saveFeed } from './archive.ts'
export { DeliveryError, FeedFullError } from './errors.ts'
export { listFeeds } from './status.ts'
export type {
  AppendOptions,
  Feed,
  FeedEntry,
  FeedEvents,
  FeedGap,
  FeedOptions,
  FeedStatus,
  FeedWaitOptions,
  PeerFeedStatus,
  ReadOptions,
  SaveFeedOptions,
} from './types.ts'

const calls: HandlerCalls = createAsyncStore<object>()

/**
 * Opens a feed: a log on the disk of each writer, which readers fetch whenever they meet the writer or a keeper. It starts the node,
 * because only a started node has its state folder for itself. The feed closes when the node stops.
 * @param name 1 to 128 bytes of UTF-8 without control characters. Nodes with the same name share the feed.
 * @typeParam Value what the entries are. It is not checked.
 * @throws UsageError if an argument is wrong, the node has no `state` or is stopping, or the feed is open; the errors of start() and
 * of the disk.
 */
export function openFeed<Value = unknown>(
  lyre: Lyre,
  name: string,
  options: FeedOptions = {},
): Promise<Feed<Value>> {
  return openFeedWith<Value>(calls, lyre, name, options)
}
