// Finds the comments of a file that stand on lines of their own, and wraps them to the width of the
// code. Biome formats no comments.

import ts from 'typescript'
import { fill, splitAtTags } from './paragraphs.ts'

export const WIDTH = 100

const SCRIPT = /\.(?:tsx?|[cm]?js|mts|cts)$/
const WITH_SLASHES = /\.(?:jsonc?|css|c|h)$/
const WITH_HASHES = /\.(?:sh|py|yml|\w+rc)$/

/** The groups are the indentation and the opening mark. */
const SLASH_COMMENTS = /^( *)(\/\/)(?: .*)?$(?:\n\1\/\/(?: .*)?$)*/gm
const HASH_COMMENTS = /^( *)(#)(?: .*)?$(?:\n\1#(?: .*)?$)*/gm
const BLOCK_COMMENTS = /^( *)(\/\*\*?)\s(?:(?!\*\/)[\s\S])*\*\/$/gm

export interface Wrapped {
  readonly text: string
  /** Lines that only their author can shorten, such as those of tables and of code. */
  readonly tooWide: readonly string[]
}

export function wrapComments(path: string, source: string): Wrapped {
  const tooWide: string[] = []
  let text = source
  for (const pattern of patternsFor(path, source)) {
    const isInLiteral = literalFinder(path, text)
    text = text.replace(pattern, (comment: string, indent: string, mark: string, at: number) => {
      const wrap = pattern === BLOCK_COMMENTS ? wrapBlock : wrapLines
      const wrapped = wrap(comment, indent, mark)
      const wide = wrapped.split('\n').filter((line) => line.length > WIDTH)
      if ((wrapped === comment && wide.length === 0) || isInLiteral(at)) return comment

      tooWide.push(...wide)
      return wrapped
    })
  }
  return { text, tooWide }
}

function patternsFor(path: string, text: string): RegExp[] {
  if (SCRIPT.test(path) || WITH_SLASHES.test(path)) return [SLASH_COMMENTS, BLOCK_COMMENTS]
  return WITH_HASHES.test(path) || /^#!.*sh\b/.test(text) ? [HASH_COMMENTS] : []
}

function wrapLines(comment: string, indent: string, mark: string): string {
  const prefix = `${indent}${mark} `
  const lines = comment.split('\n').map((line) => line.slice(prefix.length))
  return fillWithPrefix(lines, prefix)
}

function wrapBlock(comment: string, indent: string, mark: string): string {
  const body = comment.slice(indent.length + mark.length, -'*/'.length)
  const lines = body
    .replace(/\n *(?:\* ?)?/g, '\n')
    .trim()
    .split('\n')
  const tagged = splitAtTags(lines)
  const fits = comment.split('\n').every((line) => line.length <= WIDTH)
  if (fits && tagged.length === lines.length) return comment

  return `${indent}${mark}\n${fillWithPrefix(tagged, `${indent} * `)}\n${indent} */`
}

function fillWithPrefix(lines: readonly string[], prefix: string): string {
  return fill(lines, WIDTH - prefix.length)
    .map((line) => (prefix + line).trimEnd())
    .join('\n')
}

/** A template can hold text that looks like a comment. Parsing is slow, so it waits for a need. */
function literalFinder(path: string, text: string): (at: number) => boolean {
  if (!SCRIPT.test(path)) return () => false

  let file: ts.SourceFile | undefined
  const contains = (node: ts.Node, at: number): boolean => {
    if (at < node.getStart(file) || at >= node.end) return false
    if (ts.isTemplateLiteralToken(node) || ts.isJsxText(node)) return true
    return node.forEachChild((child) => contains(child, at)) ?? false
  }
  return (at) => {
    file ??= ts.createSourceFile(path, text, ts.ScriptTarget.Latest)
    return contains(file, at)
  }
}
