// Sets the modes and dates of entries, as far as the file system supports them. A probe file tests
// that support, only when needed.

import type { Attributes, SeriesId } from '../../../../protocol/files/files.ts'
import { codeOf } from '../../kit.ts'
import type { FileStore, StoreEntry } from '../file-store.ts'
import { seriesPrefixOf } from './write-record.ts'

/** The error codes with which FAT, network drives and others reject an unsupported attribute. */
const REFUSALS: readonly unknown[] = ['EPERM', 'EACCES', 'EINVAL', 'ENOSYS', 'ENOTSUP']

/** What the file system of a folder supports. */
export interface DiskTraits {
  /** The mode that a new folder gets. */
  readonly newMode: number
  readonly keepsModes: boolean
  readonly keepsDates: boolean
  readonly ignoresCase: boolean
}

/** Attributes to set. Those that are undefined stay as they are. */
export type DesiredAttributes = { readonly [Key in keyof Attributes]?: number | undefined }

/** Sets the modes and dates of the entries in one folder. */
export class AttributeWriter {
  /**
   * False on Windows, where modes are not set: it has only a read-only flag, which would block
   * later updates of a file.
   */
  readonly hasModes: boolean
  readonly #store: FileStore
  readonly #folder: string
  readonly #probe: string
  #traits: Promise<DiskTraits> | undefined

  constructor(store: FileStore, folder: string, series: SeriesId) {
    this.hasModes = store.disk.path.sep === '/'
    this.#store = store
    this.#folder = folder
    this.#probe = `.lyre-${seriesPrefixOf(series)}.probe`
  }

  /**
   * Detects what the file system supports. The first call writes a probe file into the folder, and
   * removes it again.
   */
  traits(): Promise<DiskTraits> {
    this.#traits ??= this.#examine().catch((error: unknown) => {
      this.#traits = undefined
      throw error
    })
    return this.#traits
  }

  /** The default mode of a new entry of this kind. */
  async newModeOf(kind: string): Promise<number> {
    return (await this.traits()).newMode & (kind === 'folder' ? 0o777 : 0o666)
  }

  /**
   * The desired attributes that the entry does not have yet.
   * @returns undefined if all of them match.
   */
  lacking(entry: StoreEntry, desired: DesiredAttributes): DesiredAttributes | undefined {
    const mode = this.hasModes && desired.mode !== entry.mode ? desired.mode : undefined
    const modifiedAt = desired.modifiedAt === entry.modifiedAt ? undefined : desired.modifiedAt
    return (mode ?? modifiedAt) === undefined ? undefined : { mode, modifiedAt }
  }

  /** Sets the attributes of a file or folder. */
  async set(path: string, { mode, modifiedAt }: DesiredAttributes = {}): Promise<void> {
    const { disk } = this.#store
    if (modifiedAt !== undefined) {
      const seconds = secondsOf(modifiedAt)
      await disk
        .utimes(path, seconds, seconds)
        .catch((error) => this.throwUnlessUnsupported(error, 'keepsDates'))
    }
    if (mode !== undefined && this.hasModes) {
      await disk
        .chmod(path, mode)
        .catch((error) => this.throwUnlessUnsupported(error, 'keepsModes'))
    }
  }

  /** Sets the date of a link, if the host and the disk can. */
  async dateLink(path: string, modifiedAt: number | undefined): Promise<void> {
    if (modifiedAt === undefined) return
    const seconds = secondsOf(modifiedAt)
    await isAccepted(this.#store.disk.lutimes?.(path, seconds, seconds))
  }

  /** @throws the given error, unless the file system does not support this attribute at all. */
  async throwUnlessUnsupported(error: unknown, trait: 'keepsModes' | 'keepsDates'): Promise<void> {
    if (!REFUSALS.includes(codeOf(error)) || (await this.traits())[trait]) throw error
  }

  async #examine(): Promise<DiskTraits> {
    const store = this.#store
    const path = store.join(this.#folder, this.#probe)
    await store.disk.mkdir(this.#folder, { recursive: true })
    await store.remove(path)
    await store.disk.writeFile(path, '', { mode: 0o777, followLink: false })
    try {
      const newMode = (await store.stat(path))?.mode ?? 0o755
      const twin = await store.stat(store.join(this.#folder, this.#probe.toUpperCase()))
      const keepsDates = await isAccepted(store.disk.utimes(path, 1e9, 1e9))
      await isAccepted(store.disk.chmod(path, 0o604))
      const keepsModes = (await store.stat(path))?.mode === 0o604
      return { newMode, keepsModes, keepsDates, ignoresCase: twin !== undefined }
    } finally {
      await store.remove(path)
    }
  }
}

async function isAccepted(call: Promise<void> | undefined): Promise<boolean> {
  try {
    await call
    return true
  } catch (error) {
    if (REFUSALS.includes(codeOf(error))) return false
    throw error
  }
}

/**
 * Converts to seconds for utimes(). Adds a tiny offset, because systems truncate, and the nearest
 * float can be just too low.
 */
export function secondsOf(ms: number): number {
  return (ms % 1_000 === 0 ? ms : ms + 0.0002) / 1_000
}
