// Hashes the served files, so that a page which stays open can notice that they have changed.

import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { lstat, readdir, readlink, realpath } from 'node:fs/promises'
import { join, relative, sep } from 'node:path'
import { FILES } from '#built'
import { findApp } from './app-files.ts'

/** A result is used this many times as long as it took, so a large folder keeps no Pi busy. */
const REST_FACTOR = 20
const REST_MS_MAX = 60_000
/** Of a film, only the size and the beginning count. */
const HASHED_BYTES_MAX = 16_777_216

/** The hashes of files, by their paths, sizes and times. */
type Hashes = Map<string, string>

export class PageVersions {
  readonly #app: string | undefined
  #dashboard: string | undefined
  #hashes: Hashes = new Map()
  #last = Promise.resolve('')
  #dueAt = 0

  constructor(app: string | undefined) {
    this.#app = app
  }

  ofDashboard(): string {
    this.#dashboard ??= hashOf(FILES)
    return this.#dashboard
  }

  /** Empty if there is no page, as in the middle of a build. */
  ofApp(): Promise<string> {
    const beganAt = performance.now()
    if (this.#app === undefined || beganAt < this.#dueAt) return this.#last
    this.#dueAt = Number.POSITIVE_INFINITY
    this.#last = this.#scan(this.#app)
      .catch(() => '')
      .finally(() => {
        const now = performance.now()
        this.#dueAt = now + Math.min(REST_FACTOR * (now - beganAt), REST_MS_MAX)
      })
    return this.#last
  }

  async #scan(app: string): Promise<string> {
    const root = await realpath(await findApp(app))
    const hashes: Hashes = new Map()
    const hash = await this.#hash(root, root, hashes)
    this.#hashes = hashes
    return hashOf([FILES['/lyre.js'], hash])
  }

  /** Undefined for what is not served, such as the links to the data of an installed machine. */
  async #hash(root: string, path: string, hashes: Hashes): Promise<string | undefined> {
    const stats = await lstat(path)
    if (stats.isSymbolicLink())
      return (await realpath(path)).startsWith(root + sep) ? readlink(path) : undefined

    if (stats.isDirectory()) {
      const entries: string[] = []
      for (const name of (await readdir(path)).sort()) {
        const inner = join(path, name)
        if (name.startsWith('.') || relative(root, inner) === 'data') continue
        const hash = await this.#hash(root, inner, hashes).catch(() => undefined)
        if (hash !== undefined) entries.push(name, hash)
      }
      return hashOf(entries)
    }

    if (!stats.isFile()) return undefined
    const key = `${stats.size} ${stats.mtimeMs} ${stats.ctimeMs} ${path}`
    hashes.set(key, this.#hashes.get(key) ?? (await hashFile(path, stats.size)))
    return hashes.get(key)
  }
}

async function hashFile(path: string, size: number): Promise<string> {
  const hash = createHash('sha256').update(`${size} `)
  for await (const chunk of createReadStream(path, { end: HASHED_BYTES_MAX })) hash.update(chunk)
  return hash.digest('hex')
}

function hashOf(json: unknown): string {
  return createHash('sha256').update(JSON.stringify(json)).digest('hex')
}
