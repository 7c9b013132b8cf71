// Implements saveFeed(): reads a feed into an archive.

import {
  checkNumber,
  checkType,
  type Lyre,
  perNode,
  refuseUnknownOptions,
  type Storage,
  UsageError,
} from '../../kit.ts'
import { handlerOf } from '../bulk-handler.ts'
import { OpenFeed } from '../feed.ts'
import { archiveOptions } from '../options.ts'
import type { Feed, FeedGap, SaveFeedOptions } from '../types.ts'
import { FeedArchive } from './archive.ts'
import { ArchiveLock } from './archive-lock.ts'
import { serveArchive } from './archive-service.ts'
import { WriterContacts } from './writer-contacts.ts'

const BYTES_MIN = 64 * 2 ** 10
/** An archive can take entries out of order, so a dead sensor must not hold back newer ones. */
const ORDER_WAIT_MS = 10_000

/** The folders to which each node is saving. */
const busyFoldersOf = perNode(() => new Set<string>())

/**
 * See `saveFeed()`.
 * @param storage provides the lock on the output folder. Without it, the folder is not locked.
 */
export async function saveFeedWith(
  storage: Storage | undefined,
  lyre: Lyre,
  feed: Feed,
  options: SaveFeedOptions,
): Promise<void> {
  refuseUnknownOptions('saveFeed()', options, {
    to: true,
    bytesMax: true,
    signal: true,
    from: true,
    orderWaitMs: true,
    idleMs: true,
    revoked: true,
    serve: true,
  })
  const { to, bytesMax, signal, from, orderWaitMs = ORDER_WAIT_MS, idleMs, revoked } = options
  if (typeof to !== 'string' || to === '') throw new UsageError('saveFeed() needs a folder in to')
  if (bytesMax !== undefined) checkNumber('bytesMax', bytesMax, { min: BYTES_MIN })
  const serves = checkType('serve', options.serve, 'boolean')

  const folder = lyre.disk.path.resolve(to)
  const busy = busyFoldersOf(lyre)
  if (busy.has(folder)) {
    throw new UsageError(`saveFeed() already writes to ${folder}: give each feed its own folder`)
  }

  const lock = new ArchiveLock(lyre.disk, storage, folder)
  const archive = new FeedArchive(lyre, folder, lock)
  const contacts = new WriterContacts(lyre, folder, () =>
    feed instanceof OpenFeed ? feed.watchUnread() : undefined,
  )
  const handleGap = (gap: FeedGap): void => archive.handleGap(gap)
  busy.add(folder)

  try {
    await contacts.load()
    // It stays open after a failure, because users need their files most when the disk is full.
    const serving = serves ? await serveArchive(lyre, feed, folder, contacts) : undefined
    const isRewound = from !== undefined && from !== 'now'
    await archive.load(bytesMax, { isRewound, isNewReader: feed.readerName === undefined })
    feed.on('gap', handleGap)
    const own = archiveOptions((uuid, isLacking) => contacts.handleWriter(uuid, isLacking))
    await feed.read(
      handlerOf((entries, addressing) => {
        contacts.handleEntries()
        return archive.save(entries, addressing)
      }),
      { ...own, signal, from, orderWaitMs, idleMs, revoked },
    )
    await archive.save([])
    serving?.close()
  } finally {
    feed.off('gap', handleGap)
    await contacts.close()
    await archive.close()
    lock.release()
    busy.delete(folder)
  }
}
