// Loads the parts of the page that a first visit does not need.

import type * as client from '../client/index.ts'
import { ROOT } from '../client/server-link.ts'
import type * as log from './log/log-view.tsx'
import type * as maps from './operations/map-view.tsx'
import type * as chart from './values/chart.ts'

interface Scripts {
  'lyre.js': typeof client
  'lyre/log.js': typeof log
  'lyre/maps.js': typeof maps
  'lyre/plot.js': typeof chart
}

/** Browsers remember that an import has failed, so the next one needs another URL. */
let failureCount = 0

/** @throws Error if the server cannot be reached. */
export async function load<Path extends keyof Scripts>(path: Path): Promise<Scripts[Path]> {
  try {
    return await import(ROOT + path + (failureCount === 0 ? '' : `?${failureCount}`))
  } catch (cause) {
    failureCount++
    throw new Error('the server cannot be reached: try again', { cause })
  }
}

/** Adds a style sheet to the page. It rejects if the server cannot be reached. */
export function loadStyles(path: string): Promise<unknown> {
  return new Promise((onload, onerror) => {
    const link = { rel: 'stylesheet', href: ROOT + path, onload, onerror }
    document.head.append(Object.assign(document.createElement('link'), link))
  })
}
