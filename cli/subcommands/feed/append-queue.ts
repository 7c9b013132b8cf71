// Queues concurrent `lyre feed append` processes that share one state folder. A process that is
// only waiting for readers hands the folder to the next process, which then delivers the entries of
// both.

import { createHash } from 'node:crypto'
import { formatDuration } from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { pauseOrThrow, type Visit } from '../../shared/subcommand-runner.ts'
import { type FeedSettings, isFolderInUse, visitFeeds } from './settings.ts'

/**
 * How long to wait for another process to release the state folder, on top of the time that it
 * spends waiting for readers.
 */
const FOLDER_WAIT_MS = 30_000
const RETRY_MS = 250
/**
 * How often to check whether another process is waiting for the folder. Also the minimum time to
 * find readers before handing it over.
 */
const POLL_MS = 500

/**
 * Like visitFeeds(), but retries while another process initializes a new folder, during which no
 * node can be created.
 */
export async function visitWhenFree(
  settings: FeedSettings,
  io: ProcessIo,
  act: (visit: Visit) => Promise<number>,
): Promise<number> {
  const { signal, network } = io
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    let hasNode = false
    try {
      return await visitFeeds(settings, io, (visit) => {
        hasNode = true
        return act(visit)
      })
    } catch (error) {
      if (hasNode || !isFolderInUse(error) || waitedMs >= FOLDER_WAIT_MS) throw error
    }
    await pauseOrThrow(RETRY_MS, signal, network).catch(() => {})
    if (signal.aborted) return Number(signal.reason)
  }
}

/**
 * Starts the node as soon as its state folder is free. The timeout restarts whenever the folder
 * changes hands, so the queue can have any length.
 * @param waitMs how long this process would wait for readers. The other processes are assumed to
 *   wait about as long.
 */
export async function startWhenFree(visit: Visit, feed: string, waitMs: number): Promise<void> {
  const { lyre, network, signal, warn } = visit
  let inUseMessage = ''
  let lateAt = 0
  for (;;) {
    try {
      await lyre.start({ signal })
      break
    } catch (error) {
      if (!isFolderInUse(error)) throw error
      const timeoutMs = FOLDER_WAIT_MS + waitMs
      if (inUseMessage === '') {
        warn(`waiting up to ${formatDuration(timeoutMs)} for another process to leave --state`)
      }
      const hasChangedOwner = await withMarker(visit, feed, (path) =>
        lyre.disk.writeFile(path, '', { flag: 'wx' }),
      )
      if (hasChangedOwner || error.message !== inUseMessage) lateAt = network.now + timeoutMs
      if (network.now >= lateAt) throw error
      inUseMessage = error.message
      await visit.pause(RETRY_MS)
    }
  }
  await withMarker(visit, feed, (path) => lyre.disk.unlink(path))
}

/**
 * Calls back once when another process is waiting for the folder.
 * @returns a function that ends the watch.
 */
export function onQueue(visit: Visit, feed: string, callback: () => void): () => void {
  const { lyre, network } = visit
  let isOver = false
  const poll = async () => {
    const isWanted = await withMarker(visit, feed, (path) => lyre.disk.stat(path))
    if (isOver) return
    if (isWanted) callback()
    else cancel = network.schedule(POLL_MS, poll)
  }
  let cancel = network.schedule(POLL_MS, poll)
  return () => {
    isOver = true
    cancel()
  }
}

/**
 * Runs `act` on the empty marker file that signals a waiting process.
 * @returns false if that fails, or if the node has no folder.
 */
async function withMarker(
  { lyre }: Visit,
  feed: string,
  act: (path: string) => Promise<unknown>,
): Promise<boolean> {
  const name = `waiting-${createHash('sha256').update(feed).digest('hex').slice(0, 16)}`
  try {
    await act(lyre.disk.path.join(await lyre.stateFolder('feeds'), name))
    return true
  } catch {
    return false
  }
}
