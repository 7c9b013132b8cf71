// Lets calls of `lyre feed append` take turns with one folder. A call that only waits for readers gives way to the next one, which
// then hands over the entries of both.

import { createHash } from 'node:crypto'
import { formatDuration } from '../../shared/flags.ts'
import type { Surroundings } from '../../shared/surroundings.ts'
import { pause, type Visit } from '../../shared/visit.ts'
import { type FeedSettings, isFolderInUse, visitFeeds } from './settings.ts'

/** How long another process may have the folder, beyond the time for which it waits for readers. */
const TURN_MS = 30_000
const RETRY_MS = 250
/** A call has this time to meet its readers before it gives way. */
const LOOK_MS = 500

/** Like visitFeeds(), but it waits while another process gives a new folder its identity. No node can be created meanwhile. */
export async function visitInTurn(
  settings: FeedSettings,
  surroundings: Surroundings,
  act: (visit: Visit) => Promise<number>,
): Promise<number> {
  const { signal, network } = surroundings
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    let hasNode = false
    try {
      return await visitFeeds(settings, surroundings, (visit) => {
        hasNode = true
        return act(visit)
      })
    } catch (error) {
      if (hasNode || !isFolderInUse(error) || waitedMs >= TURN_MS) throw error
    }
    await pause(RETRY_MS, signal, network).catch(() => {})
    if (signal.aborted) return Number(signal.reason)
  }
}

/**
 * Starts the node as soon as its folder is free. The time begins again whenever the folder changes hands, so a queue can have any length.
 * @param waitMs how long this call would wait for readers. Calls that overlap mostly have the same flags.
 */
export async function startInTurn(visit: Visit, feed: string, waitMs: number): Promise<void> {
  const { lyre, network, signal, warn } = visit
  let [holder, lateAt] = ['', 0]
  for (;;) {
    try {
      await lyre.start({ signal })
      break
    } catch (error) {
      if (!isFolderInUse(error)) throw error
      const patienceMs = TURN_MS + waitMs
      if (holder === '') {
        warn(`waiting up to ${formatDuration(patienceMs)} for another process to leave --state`)
      }
      const isNewTurn = await withMarker(visit, feed, (path) =>
        lyre.disk.writeFile(path, '', { flag: 'wx' }),
      )
      if (isNewTurn || error.message !== holder) lateAt = network.now + patienceMs
      if (network.now >= lateAt) throw error
      holder = error.message
      await visit.pause(RETRY_MS)
    }
  }
  await withMarker(visit, feed, (path) => lyre.disk.unlink(path))
}

/** Calls back once when another call waits for the folder. @returns a function that ends the watch. */
export function onQueue(visit: Visit, feed: string, callback: () => void): () => void {
  const { lyre, network } = visit
  let isOver = false
  const look = async () => {
    const isWanted = await withMarker(visit, feed, (path) => lyre.disk.stat(path))
    if (isOver) return
    if (isWanted) callback()
    else cancel = network.schedule(LOOK_MS, look)
  }
  let cancel = network.schedule(LOOK_MS, look)
  return () => {
    isOver = true
    cancel()
  }
}

/** Acts on the empty file by which a call says that it waits. @returns false if that fails, or if the node has no folder. */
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
