// Creates the folders of one fetch. They stay writable for their owner during the fetch, and get
// their final modes and dates at its end.

import { forEachAtOnce, UsageError } from '../../kit.ts'
import { IN_THE_WAY } from './entry-failures.ts'
import { type FetchContext, userModeOf } from './fetch-context.ts'
import type { EntryState } from './write-record.ts'

const OWNER = 0o700
const LISTABLE = 0o500

interface Folder {
  readonly name: string
  /** The folder's state in the new version. Undefined if only earlier versions have the folder. */
  readonly wanted: EntryState | undefined
  /** Its final mode. Undefined: the mode stays as it is. */
  readonly mode: number | undefined
}

/** The folders of this version and of earlier ones. */
export class Folders {
  readonly #context: FetchContext
  #folders: Folder[] = []
  /** The folders that open() has processed, which close() has to finalize. */
  #opened: Folder[] = []

  constructor(context: FetchContext) {
    this.#context = context
  }

  /**
   * Chooses the final modes, and records the temporary ones. Call it before the new version is
   * added to the record.
   */
  async plan(offered: readonly EntryState[]): Promise<void> {
    const { inspector } = this.#context
    const { record } = inspector
    const wanted = new Map(offered.map((state) => [state.name, state]))
    const former = record.names().filter((name) => record.statesOf(name, 'folder').length > 0)

    const temporary: EntryState[] = []
    this.#folders = []
    for (const name of new Set([...wanted.keys(), ...former])) {
      const state = { name, kind: 'folder', isTemporary: true } as const
      const entry = await inspector.stat(name).catch(() => undefined)
      const userMode = await userModeOf(this.#context, state, entry)
      const offeredMode = wanted.get(name)?.mode ?? record.modeOf(name, 'folder')

      // A folder that the user created before our first fetch keeps its permissions.
      const isForeign =
        entry?.kind === 'folder' &&
        entry.mode === userMode &&
        userMode !== offeredMode &&
        !record.hasModeOf(name, 'folder')
      const mode = isForeign ? undefined : (userMode ?? offeredMode)
      this.#folders.push({ name, wanted: wanted.get(name), mode })

      if (mode === undefined) continue
      if (entry?.kind !== 'folder') temporary.push({ ...state, mode: OWNER })
      if ((mode & OWNER) === OWNER) continue
      temporary.push({ ...state, mode: mode | OWNER, ...(userMode !== undefined && { userMode }) })
    }

    for (const state of temporary) record.expect(state)
  }

  /** Makes the folders, and lets their owner write into them. */
  async open(signal: AbortSignal): Promise<void> {
    const levels: Folder[][] = []
    for (const folder of this.#folders) {
      const depth = folder.name.split('/').length
      if (levels[depth]?.push(folder) === undefined) levels[depth] = [folder]
    }
    for (const level of Object.values(levels)) {
      await forEachAtOnce(level, async (folder) => {
        signal.throwIfAborted()
        this.#opened.push(folder)
        await this.#attempt(folder, () => this.#open(folder))
      })
    }
  }

  /**
   * Gives the folders their final dates and modes.
   * @param sync called with their paths, while their owner can still open them.
   */
  async close(sync?: (paths: string[]) => Promise<void>): Promise<void> {
    const { inspector, attributes } = this.#context
    const paths: string[] = []
    const unlistable: Folder[] = []
    await forEachAtOnce(this.#opened, async (folder) => {
      const { name, wanted, mode } = folder
      await this.#attempt(folder, async () => {
        const entry = await inspector.stat(name)
        if (entry?.kind !== 'folder') return
        const isListable = mode === undefined || (mode & LISTABLE) === LISTABLE
        const desired = { mode: isListable ? mode : undefined, modifiedAt: wanted?.modifiedAt }
        await attributes.set(inspector.pathOf(name), attributes.lacking(entry, desired))
        paths.push(inspector.pathOf(name))
        if (!isListable) unlistable.push(folder)
      })
    })
    await sync?.(paths)
    // Children first, because the final mode of a parent may block access to them.
    for (const folder of unlistable.sort((one, other) => other.name.length - one.name.length)) {
      const { name, mode } = folder
      await this.#attempt(folder, () => attributes.set(inspector.pathOf(name), { mode }))
    }
    this.#opened = []
  }

  /** Ignores errors for folders that only earlier versions had. */
  #attempt({ name, wanted }: Folder, act: () => Promise<void>): Promise<void> {
    if (wanted !== undefined) return this.#context.failures.attempt(name, act)
    return act().catch(() => undefined)
  }

  async #open({ name, wanted, mode }: Folder): Promise<void> {
    const { store, inspector, attributes } = this.#context
    const path = inspector.pathOf(name)
    const entry = await inspector.stat(name)
    if (entry?.kind !== 'folder') {
      if (wanted === undefined) return
      if (entry !== undefined) {
        if (!(await inspector.isOurs(name))) throw new UsageError(IN_THE_WAY)
        await store.remove(path)
      }
      await store.disk.mkdir(path, mode === undefined ? 0o777 : OWNER).catch(async (error) => {
        // Ignore the error if the folder exists now, because the fetch of another offer may have
        // created it.
        if ((await inspector.stat(name))?.kind !== 'folder') throw error
      })
    }
    inspector.handleChange(name, true)
    if (mode !== undefined && entry?.mode !== (mode | OWNER)) {
      await attributes.set(path, { mode: mode | OWNER })
    }
  }
}
