// Reports the errors that schedulers catch from their jobs, because some of them print nothing.
// Other packages are left alone: they usually hand an error back to the program.

import { noteFailure } from '../../errors/error-hooks.ts'
import { ownSites } from '../../stack-traces.ts'
import type { Built } from './build.ts'
import { LOADER } from './module-names.ts'

/** Matches a path in a package such as `cron`, `croner`, `node-cron` or `node-schedule`. */
const SCHEDULER = /node_modules[/\\](?:[@\w-]+[-/\\])?(?:cron|schedule)[\w-]*[/\\]/
/** Matches the head of a catch block or of an arrow function in catch(), as esbuild prints them. */
const HANDLER = /(?:^\s*\} catch |\.catch\((?:async )?)\(([\w$]+)\) (?:=> )?(\{)?/g

/** Begins each error handler of a scheduler with noteCatch(). Line numbers are preserved. */
export function instrumentSchedulers(code: string, { files }: Built): string {
  if (!files.some((path) => SCHEDULER.test(path))) return code
  const headings = new Set(files.map((path) => `// ${path}`))
  const addNote = (head: string, name: string, brace: string | undefined): string =>
    `${head}${LOADER}.noteCatch(${name})${brace ? ';' : ' ? 0 : '}`

  let isInScheduler = false
  const lines = code.split('\n').map((line) => {
    if (headings.has(line)) isInScheduler = SCHEDULER.test(line)
    return isInScheduler ? line.replace(HANDLER, addNote) : line
  })
  return lines.join('\n')
}

/** Reports an error that came out of the user's code, unlike those of the scheduler's parser. */
export function noteCatch(error: unknown): void {
  if (!(error instanceof Error)) return
  const [aboveScheduler] = String(error.stack).split(SCHEDULER)
  if (ownSites({ stack: aboveScheduler }).length > 0) noteFailure({ error })
}
