// Makes stacks name the files and lines of a program in place of those of its bundle. The source
// maps of Node.js would also change the frames of Lyre, and have to be turned on for the whole
// thread.

import type { SourceMapping } from 'node:module'
import { resolve } from 'node:path'
import { isDebugged } from '../../debugger.ts'
import { type CoveredScript, prepareCoverage } from './coverage.ts'
import { VIRTUAL } from './virtual-modules.ts'

/** Matches `name:line:column` in one of the bundles. */
let places: RegExp

/** The file names of the two scripts of a bundle. V8 keeps their counters apart. */
export interface ScriptNames {
  readonly counted: string
  /** It is no path, so coverage tools ignore it. */
  readonly uncounted: string
}

/** The source map and folder of each bundle, by both of its names. */
const bundles = new Map<string, Pick<CoveredScript, 'map' | 'folder'> & { counted: string }>()
let bundleCount = 0

export function nameWithSources(script: CoveredScript): ScriptNames {
  if (bundleCount === 0) translateStacks()
  const id = `lyre-bundle-${bundleCount++}`
  // Editors use the source map of a script only if it lies in their workspace.
  const counted = prepareCoverage(script) ?? (isDebugged() ? `${script.file}.${id}.js` : id)
  const uncounted = `${id}-uncounted`

  const bundle = { map: script.map, folder: script.folder, counted }
  bundles.set(counted, bundle).set(uncounted, bundle)
  const names = [...bundles.keys()].map((one) => one.replace(/\W/g, '\\$&'))
  places = RegExp(`(${names.join('|')}):(\\d+):(\\d+)`, 'g')
  return { counted, uncounted }
}

function translateStacks(): void {
  const format =
    Error.prepareStackTrace ??
    ((error, frames) => [Error.prototype.toString.call(error), ...frames].join('\n    at '))
  Error.prepareStackTrace = (error, frames) => {
    const stack: unknown = format(error, frames)
    return typeof stack === 'string' ? stack.replaceAll(places, sourceOf) : stack
  }
}

function sourceOf(_place: string, name: string, line: string, column: string): string {
  const bundle = bundles.get(name)
  // The bundled code starts on the second line.
  const index = Number(line) - 2
  const found: Partial<SourceMapping> = bundle?.map.findEntry(index, Number(column) - 1) ?? {}
  const { generatedLine, originalSource: source, originalLine = 0, originalColumn = 0 } = found
  // The helpers of esbuild have no source.
  const isVirtual = generatedLine !== index || source?.startsWith(`${VIRTUAL}:`)
  if (bundle === undefined || source === undefined || isVirtual) {
    // A program may send or save a stack, so both scripts have to give the same one.
    return `${VIRTUAL}:${bundle?.counted}:${line}:${column}`
  }
  return `${resolve(bundle.folder, decodeURI(source))}:${originalLine + 1}:${originalColumn + 1}`
}
