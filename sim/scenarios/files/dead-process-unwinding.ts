// The simulator throws errors to unwind the stack of a dead process. A program that catches each
// error and retries would never yield, and would keep the thread busy for ever.

import type { SourceMap, SourceMapping } from 'node:module'
import { currentExecutionContext, type ExecutionContext } from '../execution-context.ts'

/** esbuild prints the head of each catch block on a line of its own. */
const CATCH = /^\s*\} catch\b.*\{$/
const ENDLESS_LOOP = /^(while \(!?[\w.]+\)|for \(; ; \)|for await )/
/**
 * A dead process that has been thrown more errors than this is in a retry loop. Ordinary `finally`
 * blocks cause fewer.
 */
const THROWS_MAX = 100

const throwCounts = new WeakMap<ExecutionContext, number>()
let isCatchReplaced = false

/**
 * Begins each catch block of a bundle with a statement. Lines and columns stay where they are.
 * @param map distinguishes code from the text of a template literal, whose braces have no mappings.
 * @param statementOf gets the name of the error, or an empty string.
 */
export function guardCatchBlocks(
  code: string,
  map: SourceMap,
  statementOf: (error: string, isAroundLoop: boolean) => string,
): string {
  const guard = (text: string, line: number, lines: readonly string[]) => {
    if (!CATCH.test(text)) return text
    const column = text.length - 1
    const entry: Partial<SourceMapping> = map.findEntry(line, column)
    return entry.generatedLine === line && entry.generatedColumn === column
      ? text + statementOf(/catch \(([\w$]+)\)/.exec(text)?.[1] ?? '', isAroundLoop(lines, line))
      : text
  }
  return code.split('\n').map(guard).join('\n')
}

/** Whether the try block that ends at this line has an endless loop among its own statements. */
function isAroundLoop(lines: readonly string[], end: number): boolean {
  const indent = ' '.repeat(String(lines[end]).indexOf('}') + 2)
  for (let line = end - 1; lines[line]?.startsWith(indent); line--)
    if (ENDLESS_LOOP.test(String(lines[line]).slice(indent.length))) return true
  return false
}

/**
 * Creates the error that unwinds a dead process. After THROWS_MAX errors, its promise catch()
 * handlers are disabled to end the loop.
 */
export function unwindingError(executionContext: ExecutionContext): Error {
  const count = (throwCounts.get(executionContext) ?? 0) + 1
  throwCounts.set(executionContext, count)
  if (count > THROWS_MAX && !isCatchReplaced) replaceCatch()
  return new Error(`the process of ${executionContext.name} has ended`)
}

function replaceCatch(): void {
  isCatchReplaced = true
  const real = Promise.prototype.catch
  Promise.prototype.catch = function (this: Promise<never>, handler) {
    const isLooping =
      (throwCounts.get(currentExecutionContext() as ExecutionContext) ?? 0) > THROWS_MAX
    return Reflect.apply(real, this, [isLooping ? () => new Promise(() => {}) : handler])
  }
}
