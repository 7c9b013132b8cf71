// Checks that the comments of the project fit the width of its code. With --write, it wraps them.

import { execFileSync } from 'node:child_process'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { WIDTH, wrapComments } from './wrap.ts'

/** These are copies of what releases and other programs wrote. */
const RECORDED = /^test\/fixtures\/(?:samples|vectors)\//

function projectFiles(): string[] {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  return execFileSync('git', args, { encoding: 'utf8' })
    .split('\0')
    .filter((path) => !RECORDED.test(path) && statSync(path, { throwIfNoEntry: false })?.isFile())
}

function complain(message: string): void {
  console.error(message)
  process.exitCode = 1
}

for (const path of projectFiles()) {
  const source = readFileSync(path, 'utf8')
  const { text, tooWide } = wrapComments(path, source)
  for (const line of tooWide) complain(`${path}: shorten this to ${WIDTH} columns:\n${line}`)
  if (text === source) continue

  if (process.argv.includes('--write')) writeFileSync(path, text)
  else complain(`${path}: a comment is too wide, or has a tag within a line. Run npm run fix.`)
}
