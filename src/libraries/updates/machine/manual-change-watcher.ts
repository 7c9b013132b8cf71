// Detects manual changes to the active version. It only reports them, and repairs nothing.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import {
  FOUND,
  isSame,
  nameOf,
  type UpdateState,
  type Version,
} from '../../../../protocol/updates/update-state.ts'
import type { ResettableTimer, Scope } from '../../kit.ts'
import { targetAt } from './fs-helpers.ts'
import { CURRENT, OWN_PREFIX } from './install-root.ts'
import { ReleaseFolder } from './release-folder.ts'
import { DataPaths } from './shared-data.ts'
import type { VersionStore } from './version-store.ts'

/** Changes that come within this time are handled together. */
const STEP_MS = 100
/**
 * Only code is watched, because applications and operators routinely change other shipped files,
 * such as settings.
 */
const CODE = /\.(?:[cm]?[jt]s|py|sh)$/
const FOLDERS_MAX = 64

/** How the active version differs from the installed one. */
export interface ManualChange {
  /** A human-readable description. */
  readonly text: string
  /** True if the whole version was replaced, and false if only files inside it were changed. */
  readonly isWhole: boolean
}

/** Watches the symlinks to the active version, and its code files outside `node_modules`. */
export class ManualChangeWatcher {
  readonly #scope: Scope
  readonly #versions: VersionStore
  readonly #state: () => UpdateState
  readonly #report: (change: ManualChange | undefined) => void
  readonly #timer: ResettableTimer
  #ends: (() => void)[] = []
  /** The id of the version whose last scan is still valid. */
  #seen: string | undefined
  #scanning: Promise<void> | undefined

  constructor(
    scope: Scope,
    versions: VersionStore,
    state: () => UpdateState,
    report: (change: ManualChange | undefined) => void,
  ) {
    this.#scope = scope
    this.#versions = versions
    this.#state = state
    this.#report = report
    this.#timer = scope.timer(() => {
      this.#scanning ??= this.#scan()
    })
  }

  /** Schedules a scan if the current version has not been scanned yet. */
  renew(): void {
    const { current, pending } = this.#state()
    if (pending === undefined && current?.id !== this.#seen) this.#timer.within(STEP_MS)
  }

  async #scan(): Promise<void> {
    const { root } = this.#versions
    const { current, pending, data } = this.#state()
    const ends = this.#ends.splice(0)
    this.#seen = pending === undefined ? current?.id : undefined
    const isInstalled = pending === undefined && current !== undefined && current.id !== FOUND.id
    const finding = isInstalled
      ? this.#find(current, new DataPaths(data))
      : Promise.resolve(undefined)
    const change = await root.bestEffort.attempt('look at the active version', finding)
    for (const end of ends) end()
    this.#scanning = undefined
    // Discard the result if a switch has begun during the scan.
    if (this.#state().pending !== undefined) this.#seen = undefined
    else if (this.#seen === this.#state().current?.id) this.#report(change)
    this.renew()
  }

  /**
   * Looks for a manual change. Each folder is watched before it is scanned, so that no change is
   * missed.
   */
  async #find(current: Version, data: DataPaths): Promise<ManualChange | undefined> {
    const versions = this.#versions
    const { root } = versions
    const tops = await versions.namesIn(current)
    this.#watch(root.to, (name) => name === root.name || tops.includes(name))
    this.#watch(root.path, (name) => name === CURRENT || name === nameOf(current))

    if (tops.length === 0 || !isSame(await versions.linked(), current)) {
      return { text: `${root.at(CURRENT)} no longer leads to it`, isWhole: true }
    }
    for (const name of tops) {
      const path = root.store.join(root.to, name)
      // Accept a link into any install root, because another series may have taken over the name.
      if ((await targetAt(root.disk, path))?.startsWith(OWN_PREFIX)) continue
      return { text: `${path} no longer leads to it`, isWhole: true }
    }

    const releaseFolder = await ReleaseFolder.of(
      root.store,
      root.at(nameOf(current)),
      root.seriesPrefix,
    )
    const isCode = (name: string): boolean =>
      CODE.test(name) && !name.includes('/node_modules/') && !data.has(name)
    const code = releaseFolder.record.names().filter(isCode)
    for (const folder of [...new Set(code.map(parentOf))].slice(0, FOLDERS_MAX)) {
      this.#watch(releaseFolder.pathOf(folder), (name) => CODE.test(name))
    }

    for (const name of code) {
      if (await releaseFolder.isUnchanged(name)) continue
      return { text: `${root.store.join(root.to, name)} was changed or removed`, isWhole: false }
    }
    return undefined
  }

  #watch(folder: string, isWatched: (name: string) => boolean): void {
    const handle = (name: string | undefined): void => {
      if (name !== undefined && !isWatched(name)) return
      this.#seen = undefined
      this.renew()
    }
    try {
      this.#ends.push(this.#scope.own(this.#versions.root.disk.watch(folder, handle)))
    } catch {
      // Ignore the error. If the folder is gone, the scan detects that. If the system is out of
      // watchers, the next start scans again.
    }
  }
}
