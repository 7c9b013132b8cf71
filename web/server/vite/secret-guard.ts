// Keeps secrets out of what Vite serves, which is each file of a project.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { isAbsolute, join, resolve } from 'node:path'
import { unescape as decodePercents } from 'node:querystring'
import { UsageError } from '../../../src/errors.ts'
import { SecretFiles } from '../http/secret-files.ts'

/** It has the token and the keys of `lyre dev`. */
const DEV_FOLDER = /[\\/]\.lyre[\\/]/i
/** Vite takes the rest of such a URL for a path, in which Windows has its drive. */
const PATH_PREFIX = /^\/@(fs|id)(\/(?=[A-Z]:))?/i
const QUERY = /[?#].*/s

const secrets = new SecretFiles()

/** The parts of Vite's configuration that say which file a URL means. */
export interface FolderConfig {
  readonly root: string
  readonly base: string
  /** Empty if there is none. */
  readonly publicDir: string
  readonly build: { readonly outDir: string }
}

/** Answers the request for a secret file with 403, and passes all others on. */
export async function guardRequest(
  config: FolderConfig,
  { url = '' }: IncomingMessage,
  response: ServerResponse,
  next: () => void,
): Promise<void> {
  // A file that cannot be checked may be a secret.
  if (await isSecretUrl(config, url).catch(() => true)) response.writeHead(403).end()
  else next()
}

/**
 * Checks a file that a page imports, as with `?raw`, because it would become part of the page.
 * Server code and Vitest may read any file.
 * @throws UsageError if it is secret.
 */
export async function guardImport(id: string, { ssr }: { ssr?: boolean } = {}): Promise<void> {
  const path = id.replace(QUERY, '')
  if (ssr || 'VITEST' in process.env || !isAbsolute(path)) return
  const reason = await secrets.reasonOf(path)
  if (reason !== undefined) throw new UsageError(`a page cannot have ${path}, because ${reason}`)
}

async function isSecretUrl(config: FolderConfig, url: string): Promise<boolean> {
  if (DEV_FOLDER.test(decodePercents(url))) return true
  const reasons = await Promise.all(filesOf(config, url).map((file) => secrets.reasonOf(file)))
  return reasons.some((reason) => reason !== undefined)
}

/** Each file that the development server or the preview may send for a URL. */
function filesOf({ root, base, publicDir, build }: FolderConfig, url: string): string[] {
  const whole = decodePercents(url.replace(QUERY, ''))
  const path = whole.startsWith(base) ? whole.slice(base.length - 1) : whole
  const folders = [root, publicDir || root, resolve(root, build.outDir)]
  const files = folders.map((folder) => join(folder, path))
  return [...files, resolve(path.replace(PATH_PREFIX, ''))]
}
