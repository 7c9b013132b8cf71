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

/** The source map and folder of each bundle, by script name. */
const bundles = new Map<string, Pick<CoveredScript, 'map' | 'folder'>>()

/** The file name for the script of a bundle. */
export function nameWithSources(script: CoveredScript): string {
  if (bundles.size === 0) translateStacks()
  const id = `lyre-bundle-${bundles.size}`
  // Editors use the source map of a script only if it lies in their workspace.
  const name = prepareCoverage(script) ?? (isDebugged() ? `${script.file}.${id}.js` : id)
  bundles.set(name, { map: script.map, folder: script.folder })
  const names = [...bundles.keys()].map((one) => one.replace(/\W/g, '\\$&'))
  places = RegExp(`(${names.join('|')}):(\\d+):(\\d+)`, 'g')
  return name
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

function sourceOf(place: string, name: string, line: string, column: string): string {
  const bundle = bundles.get(name)
  // The bundled code starts on the second line.
  const index = Number(line) - 2
  const found: Partial<SourceMapping> = bundle?.map.findEntry(index, Number(column) - 1) ?? {}
  const { generatedLine, originalSource: source, originalLine = 0, originalColumn = 0 } = found
  // The helpers of esbuild have no source.
  const isVirtual = generatedLine !== index || source?.startsWith(`${VIRTUAL}:`)
  if (bundle === undefined || source === undefined || isVirtual) return `${VIRTUAL}:${place}`
  return `${resolve(bundle.folder, decodeURI(source))}:${originalLine + 1}:${originalColumn + 1}`
}
