// The entry `lyre/feeds`: messages that survive restarts and absent readers.

export { saveFeed } from './archive.ts'
export { DeliveryError, FeedFullError } from './errors.ts'
export { openFeed } from './open.ts'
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
