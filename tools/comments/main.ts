// Checks that the comments of the project fit the width of its code. With --write, it wraps them.

import { readFileSync, writeFileSync } from 'node:fs'
import { projectFiles } from './project-files.ts'
import { WIDTH, wrapComments } from './wrap.ts'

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
