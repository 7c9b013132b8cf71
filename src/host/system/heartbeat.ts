// Tells the updater of an installed machine that the event loop of a node runs. The program and
// the updater can have different versions of Lyre, so docs/adr/0031 fixes the format.

import fs from 'node:fs'
import os from 'node:os'

const INTERVAL_MS = 1_000

const OWN_TIMERS = {
  schedule(ms: number, callback: () => void): () => void {
    const timer = setTimeout(callback, ms).unref()
    return () => clearTimeout(timer)
  },
}

/**
 * See `Host.startHeartbeat()`.
 * @param folder a folder in memory, which the updater reads.
 */
export function startHeartbeat(
  folder: string,
  uuid: string,
  name: string,
  timers = OWN_TIMERS,
  isSearching = (): boolean => false,
): () => void {
  const path = `${folder}/${uuid}.heartbeat`
  const node = { name, thread: threadId(), startedAt: os.uptime() * 1_000 }
  let cancel: () => void
  let wasSearching = false
  const beat = (): void => {
    cancel = timers.schedule(INTERVAL_MS, beat)
    // The updater judges a program some seconds after this time, and its code runs after the
    // search.
    if (wasSearching || isSearching()) node.startedAt = os.uptime() * 1_000
    wasSearching = isSearching()
    attempt(() => {
      fs.writeFileSync(`${path}.draft`, JSON.stringify({ ...node, at: os.uptime() * 1_000 }))
      fs.renameSync(`${path}.draft`, path)
    })
  }

  beat()
  return () => {
    cancel()
    attempt(() => fs.renameSync(path, `${folder}/heartbeat.ended`))
  }
}

/** A terminated worker leaves its file behind, and its process would then seem to be blocked. */
function threadId(): number {
  const link = attempt(() => fs.readlinkSync('/proc/thread-self'))
  return Number(link?.split('/').at(-1) ?? process.pid)
}

/** A node must not fail because of its heartbeat. The updater reports one that is missing. */
function attempt<Result>(act: () => Result): Result | undefined {
  try {
    return act()
  } catch {
    return undefined
  }
}
