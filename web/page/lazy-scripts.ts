// Loads the parts of the page that a first visit does not need.

import { ROOT } from '../client/server-url-and-token.ts'
import type * as controls from './controls/controls-view.tsx'
import type * as graph from './graph/graph.ts'
import type * as history from './history/history-view.tsx'
import { importScript } from './import-script.ts'
import type * as log from './log/log-view.tsx'
import type * as maps from './operations/map-view.tsx'
import type * as calls from './operations/services.tsx'
import type * as chart from './values/chart.ts'

interface Scripts {
  'lyre/calls.js': typeof calls
  'lyre/controls.js': typeof controls
  'lyre/graph.js': typeof graph
  'lyre/history.js': typeof history
  'lyre/log.js': typeof log
  'lyre/maps.js': typeof maps
  'lyre/plot.js': typeof chart
}

/** @throws Error if the server cannot be reached. */
export function load<Path extends keyof Scripts>(path: Path): Promise<Scripts[Path]> {
  return importScript(path)
}

/** Adds a style sheet to the page. It rejects if the server cannot be reached. */
export function loadStyles(path: string): Promise<unknown> {
  return new Promise((onload, onerror) => {
    const link = { rel: 'stylesheet', href: ROOT + path, onload, onerror }
    document.head.append(Object.assign(document.createElement('link'), link))
  })
}
