// Completes the .gitignore of a project.

import { posix } from 'node:path'
import ignore from 'ignore'

/**
 * The text to append to a .gitignore. It is empty if the file lacks nothing.
 * @param ignored the patterns that git should ignore.
 * @param lyre Lyre's range in package.json. A clone needs the packed file that it names.
 */
export function gitignoreAddition(text: string, ignored: readonly string[], lyre = ''): string {
  const rules = ignore({ ignoreCase: false }).add(text)
  const lines = ignored.filter((pattern) => !rules.ignores(pattern.replace(/\/$/, '/any-file')))

  // An outer or global .gitignore may have *.tgz too.
  const packed = posix.normalize(/^(?:file:)?([^:]+\.tgz)$/.exec(lyre)?.[1] ?? '.')
  if (ignore.isPathValid(packed) && !rules.test(packed).unignored)
    lines.push(`!/${packed.replace(/-\d[^/]*\.tgz$/, '-*.tgz')}`)
  if (lines.length === 0) return ''

  const end = text.includes('\r\n') ? '\r\n' : '\n'
  return (text === '' || text.endsWith('\n') ? '' : end) + lines.join(end) + end
}
