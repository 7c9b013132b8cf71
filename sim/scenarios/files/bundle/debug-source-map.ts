// The source map with which a debugger finds a program's own files in its bundle.

import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { CoveredScript } from './coverage.ts'
import { VIRTUAL } from './virtual-modules.ts'

/** The comment to append to the script. It has the sources too, because browsers read no files. */
export function sourceMapComment({ map, folder }: Pick<CoveredScript, 'map' | 'folder'>): string {
  const { sources, names, mappings } = map.payload
  const paths = sources.map((source) =>
    source.startsWith(`${VIRTUAL}:`)
      ? undefined
      : resolve(folder, decodeURI(source.replace(/\?.*/, ''))),
  )

  const json = JSON.stringify({
    version: 3,
    sources: paths.map((path, index) => (path ? pathToFileURL(path).href : sources[index])),
    sourcesContent: paths.map((path) => (path ? contentOf(path) : '')),
    names,
    // The bundled code starts on the second line.
    mappings: `;${mappings}`,
  })
  const url = `data:application/json;base64,${Buffer.from(json).toString('base64')}`
  // Compilers would take the comment for that of this file if it were written in one piece.
  return ['\n//#', `sourceMappingURL=${url}`].join(' ')
}

/** Null if the file is missing, because a package's source map may name files that it lacks. */
function contentOf(path: string): string | null {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return null
  }
}
