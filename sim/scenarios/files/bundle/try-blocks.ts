// Lets a bundle say how each try block of the user's code ends.

import type { SourceMapping } from 'node:module'
import type { Built } from './build.ts'
import { LOADER } from './module-names.ts'

/** esbuild prints the heads of both blocks with the same indentation. */
const TRY = /^( *)(?:\S.* )?try \{$/
const CATCH = /^( *)\} catch\b.*\{$/

/**
 * Wraps the statements of each try block that has a catch block in another one, which calls
 * noteTry(). Line numbers are preserved.
 * @param code has the same lines as the text of `built`.
 */
export function watchTryBlocks(code: string, { text, map, files, own }: Built): string {
  const lines = code.split('\n')
  const headings = new Map(files.map((path) => [`// ${path}`, own.includes(path)]))
  /** The line of the last try block with each indentation. */
  const heads = new Map<string | undefined, number>()

  let isOwn = false
  for (const [at, line] of text.split('\n').entries()) {
    isOwn = headings.get(line) ?? isOwn
    if (!isOwn || !line.endsWith('{')) continue
    // The braces in the text of a template literal have no mappings.
    const entry: Partial<SourceMapping> = map.findEntry(at, line.length - 1)
    if (entry.generatedLine !== at || entry.generatedColumn !== line.length - 1) continue

    if (TRY.test(line)) heads.set(TRY.exec(line)?.[1], at)
    const [, indent] = CATCH.exec(line) ?? []
    const head = heads.get(indent)
    if (head === undefined) continue

    heads.delete(indent)
    lines[head] += ' let __lyreThrown; try {'
    const end = `} catch (error) { __lyreThrown = [error]; throw error } finally { ${LOADER}.noteTry(${head}, __lyreThrown) } `
    lines[at] = end + lines[at]
  }
  return lines.join('\n')
}
