// Checks that the Markdown of the project is formatted. With --write, it formats it.

import { readFileSync, writeFileSync } from 'node:fs'
import { projectFiles } from '../comments/project-files.ts'
import { formatMarkdown } from './markdown.ts'

/** API Extractor compares these with its own output. */
const REPORTS = 'docs/api-report/'

const pages = projectFiles().filter((path) => path.endsWith('.md') && !path.startsWith(REPORTS))
for (const path of pages) {
  const source = readFileSync(path, 'utf8')
  const text = formatMarkdown(source)
  if (text === source) continue

  if (process.argv.includes('--write')) {
    writeFileSync(path, text)
  } else {
    console.error(`${path} is not formatted. Run npm run fix.`)
    process.exitCode = 1
  }
}
