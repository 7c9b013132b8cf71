// Lets each catch block of a bundle report its error, and throw again if its process is dead.

import type { Edits } from './edits.ts'
import { LOADER } from './module-names.ts'
import type { ParsedBundle } from './parsed-bundle.ts'
import { lastNameOf } from './syntax.ts'

/** esbuild prints the head of each catch block on a line of its own. */
const CATCH = /^( *)\} catch\b(?: \(([\w$]+)\))?.*\{$/gm
const ENDLESS_LOOP = /^(while \(!?[\w.]+\)|for \(; ; \)|for await )/

/** Guards the catch blocks of the parsed files, except those that a compiler has added. */
export function guardCatchBlocks(bundle: ParsedBundle, edits: Edits): void {
  for (const node of bundle.nodes) {
    if (node.type !== 'TryStatement' || !node.handler) continue
    const { param, body } = node.handler
    if (!bundle.isToken(body.start)) continue

    const tried = node.block.body.map(({ start, end }) => bundle.text.slice(start, end))
    edits.enclose(body, guardOf(param ? lastNameOf(param) : '', tried))
  }
}

/** Guards the catch blocks of the files that are not parsed. */
export function guardCatchBlocksOfPackages(bundle: ParsedBundle, edits: Edits): void {
  for (const { 0: head, 1: indent, 2: error = '', index } of bundle.text.matchAll(CATCH)) {
    const end = index + head.length
    if (bundle.isParsed(index) || !bundle.isToken(end - 1)) continue
    edits.insert(end, guardOf(error, linesAbove(bundle, index, `${indent}  `)))
    if (!head.endsWith('catch {')) continue
    edits.insert(end - 1, '(__lyreError) ')
    edits.insert(end, `${LOADER}.noteIgnored(__lyreError);`)
  }
}

/** The lines before an offset that have an indentation, without it. */
function linesAbove(bundle: ParsedBundle, offset: number, indent: string): string[] {
  const lines: string[] = []
  for (let line = bundle.lineAt(offset) - 1; ; line--) {
    const text = bundle.text.slice(bundle.startOf(line), bundle.startOf(line + 1))
    if (!text.startsWith(indent)) return lines
    lines.push(text.slice(indent.length))
  }
}

/**
 * @param error its name, or an empty string.
 * @param tried the statements of the try block.
 */
function guardOf(error: string, tried: readonly string[]): string {
  const isAroundLoop = tried.some((statement) => ENDLESS_LOOP.test(statement))
  return `${LOADER}.checkAlive();${LOADER}.noteCaught(${error || 0},${isAroundLoop});`
}
