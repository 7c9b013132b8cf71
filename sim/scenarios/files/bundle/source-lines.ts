// Makes stacks name the files and lines of a program in place of those of its bundle. The source maps of Node.js would also change
// the frames of Lyre, and have to be turned on for the whole thread.

import type { SourceMap, SourceMapping } from 'node:module'
import { resolve } from 'node:path'
import { WRITTEN } from './written.ts'

const PLACE = /lyre-bundle-(\d+):(\d+):(\d+)/g

const bundles: { readonly map: SourceMap; readonly folder: string }[] = []

/**
 * The file name for the script of a bundle.
 * @param folder the paths of the source map are relative to it.
 */
export function nameWithSources(map: SourceMap, folder: string): string {
  if (bundles.length === 0) translateStacks()
  return `lyre-bundle-${bundles.push({ map, folder }) - 1}`
}

function translateStacks(): void {
  const format =
    Error.prepareStackTrace ??
    ((error, frames) => [Error.prototype.toString.call(error), ...frames].join('\n    at '))
  Error.prepareStackTrace = (error, frames) => {
    const stack: unknown = format(error, frames)
    return typeof stack === 'string' ? stack.replaceAll(PLACE, sourceOf) : stack
  }
}

function sourceOf(place: string, index: string, line: string, column: string): string {
  const bundle = bundles[Number(index)]
  const found: Partial<SourceMapping> =
    bundle?.map.findEntry(Number(line) - 1, Number(column) - 1) ?? {}
  const { generatedLine, originalSource: source, originalLine = 0, originalColumn = 0 } = found
  // The helpers of esbuild have no source.
  const isWritten = generatedLine !== Number(line) - 1 || source?.startsWith(`${WRITTEN}:`)
  if (bundle === undefined || source === undefined || isWritten) return `${WRITTEN}:${place}`
  return `${resolve(bundle.folder, decodeURI(source))}:${originalLine + 1}:${originalColumn + 1}`
}
