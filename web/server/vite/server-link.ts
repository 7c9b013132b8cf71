// Finds the link of the server that runs beside Vite.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { UsageError } from '../../../src/errors.ts'
import { findProjectFile } from '../../../src/project/find.ts'
import { DEFAULT_PORT } from '../http/listener.ts'

/**
 * @returns the root of the server, with the token.
 * @throws UsageError if it is no link.
 */
export function parseLink(text: string): URL {
  if (!/^https?:\/\//.test(text) || !URL.canParse(text)) {
    throw new UsageError(
      `server has to be the link that lyre web prints, such as http://127.0.0.1:${DEFAULT_PORT}/`,
    )
  }
  const link = new URL(text)
  link.pathname = link.pathname.replace(/(\/app)?\/?$/, '/')
  return link
}

/** The link of `lyre dev` stays when that ends, so a page never drifts to a real network. */
export function findLink(pageFolder: string): URL {
  try {
    // A page with its own lock file looks like the root of a project.
    const file = findProjectFile(pageFolder) ?? findProjectFile(dirname(pageFolder))
    if (file !== undefined)
      return parseLink(readFileSync(join(dirname(file), '.lyre/dev-lyre/link'), 'utf8'))
  } catch {
    // `lyre dev` has not run here.
  }
  return new URL(`http://127.0.0.1:${DEFAULT_PORT}/`)
}
