// The entry `lyre/feeds`: messages that survive restarts and absent readers.

export { saveFeed } from './archive.ts'
export { DeliveryError } from './errors.ts'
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
  SaveFeedOptions,
} from './types.ts'
