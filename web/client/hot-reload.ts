// Keeps nodes from piling up when a hot update of Vite runs join() again.

import type { BrowserLyre } from './browser-lyre.ts'

/** The time for replaced code to stop its node. If that takes longer, it only costs a reload. */
const CLEANUP_MS = 500

interface HotContext {
  on(event: 'vite:beforeUpdate', listener: () => void): void
}

const running = new Set<BrowserLyre>()
/** The nodes that were running before the last hot update. */
let older: readonly BrowserLyre[] = []

/** Reloads the page if replaced code has left a node behind, with its handlers and services. */
export function trackHotUpdates(lyre: BrowserLyre): BrowserLyre {
  // Only Vite's development server sets this.
  const hot = (import.meta as { hot?: HotContext }).hot
  if (hot === undefined) return lyre

  running.add(lyre)
  lyre.once('stop', () => running.delete(lyre))
  hot.on('vite:beforeUpdate', () => {
    older = [...running]
  })

  const replaced = older
  setTimeout(() => replaced.some((each) => running.has(each)) && location.reload(), CLEANUP_MS)
  return lyre
}
