// Tells which files must never be part of a page, because pages are served without the token.

import type { Stats } from 'node:fs'
import { lstat, open, readdir, realpath, stat } from 'node:fs/promises'
import { dirname, join, sep } from 'node:path'
import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { closeAfter } from '../../../src/base/disk-helpers.ts'
import { decodeLeniently } from '../../../src/base/text-encoding.ts'
import { hasPrivateKey, KEY_HEAD_BYTES } from '../../../src/node/security/private-keys.ts'

/** A state folder has both files, unless its user has deleted one. */
const STATE_FILES = ['lyre-identity.json', 'lyre-starts.json']
/** The content of `--link-file`. */
const LINK_WITH_TOKEN = /^https?:\/\/\S+#token=\S+\s*$/
/** People move a library's folder, or one folder in that, to another disk, and leave a link. */
const LINK_DEPTH = 2
const HARD_LINKS_MAX = 4_096

/** What the server knows of its own secrets, which it then finds under any name. */
export interface OwnSecrets {
  /** The state folder of its node. */
  readonly state?: string | undefined
  /** The file with the key of its certificate. */
  readonly keyFile?: string | undefined
}

export class SecretFiles {
  readonly #own: OwnSecrets
  /** Whether a file has a hard link in the state folder. A new link changes the file's `ctime`. */
  readonly #hardLinks = new RecentMap<string, boolean>(HARD_LINKS_MAX)

  constructor(own: OwnSecrets = {}) {
    this.#own = own
  }

  /**
   * @param path absolute, and as it was asked for, with its links.
   * @returns why the file is secret. Undefined if it is not, or if there is no such file.
   */
  async reasonOf(path: string): Promise<string | undefined> {
    const stats = await unlessFailing(stat(path))
    if (!stats?.isFile()) return undefined
    const real = await realpath(path)

    const state =
      (await stateFolderAbove(path)) ??
      (await stateFolderAbove(real)) ??
      (await this.#ownStateWith(real, stats))
    if (state !== undefined) return `it is in the state folder ${state}`

    const head = await headOf(real)
    const { keyFile } = this.#own
    const isOwnKey = keyFile !== undefined && (await isSameFile(keyFile, stats))
    if (isOwnKey || hasPrivateKey(head, real)) return 'it is a private key'
    return LINK_WITH_TOKEN.test(decodeLeniently(head)) ? 'it has the token of a page' : undefined
  }

  /** The node's state folder, if the file is in it or has a link there. */
  async #ownStateWith(real: string, stats: Stats): Promise<string | undefined> {
    const { state } = this.#own
    if (state === undefined) return undefined
    const places = await placesOf(state, LINK_DEPTH)
    if (places.some((place) => (real + sep).startsWith(place + sep))) return state
    if (stats.nlink === 1) return undefined

    const key = `${stats.dev} ${stats.ino} ${stats.ctimeMs}`
    const isLinked = this.#hardLinks.get(key) ?? (await hasFile(state, stats))
    this.#hardLinks.set(key, isLinked)
    return isLinked ? state : undefined
  }
}

/** Finds the state folder of any node. */
async function stateFolderAbove(path: string): Promise<string | undefined> {
  const folder = dirname(path)
  if (folder === path) return undefined
  const marks = await Promise.all(
    STATE_FILES.map((name) => unlessFailing(lstat(join(folder, name)))),
  )
  return marks.some(Boolean) ? folder : stateFolderAbove(folder)
}

/** The real path of a file or folder, and those to which the links in it lead. */
async function placesOf(path: string, depth: number): Promise<string[]> {
  const real = await unlessFailing(realpath(path))
  if (real === undefined) return []
  const entries = depth > 0 ? await unlessFailing(readdir(real, { withFileTypes: true })) : []
  const inner = (entries ?? [])
    .filter((entry) => entry.isSymbolicLink() || (entry.isDirectory() && depth > 1))
    .map(({ name }) => placesOf(join(real, name), depth - 1))
  return [real, ...(await Promise.all(inner)).flat()]
}

async function hasFile(folder: string, stats: Stats): Promise<boolean> {
  for (const name of (await unlessFailing(readdir(folder, { recursive: true }))) ?? []) {
    if (await isSameFile(join(folder, name), stats)) return true
  }
  return false
}

async function isSameFile(path: string, { dev, ino }: Stats): Promise<boolean> {
  const other = await unlessFailing(stat(path))
  return other?.dev === dev && other.ino === ino
}

function headOf(path: string): Promise<Uint8Array> {
  return closeAfter(open(path), async (file) => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(KEY_HEAD_BYTES))
    return buffer.subarray(0, bytesRead)
  })
}

function unlessFailing<Result>(promise: Promise<Result>): Promise<Result | undefined> {
  return promise.catch(() => undefined)
}
