// Notices when somebody replaces the active version by hand. It only looks, and repairs nothing.

import { parentOf } from '../../../../protocol/files/file-names.ts'
import {
  FOUND,
  isSame,
  nameOf,
  type UpdateState,
  type Version,
} from '../../../../protocol/files/update-state.ts'
import type { ResettableTimer, Scope } from '../../kit.ts'
import { DataPaths } from './data.ts'
import { targetAt } from './entries.ts'
import { CURRENT, OWN_START } from './home.ts'
import { Tree } from './tree.ts'
import type { Versions } from './versions.ts'

/** Changes that come within this time are handled together. */
const STEP_MS = 100
/** Applications and operators change other shipped files, such as settings, as a matter of course. */
const CODE = /\.(?:[cm]?[jt]s|py|sh)$/
const FOLDERS_MAX = 64

/** How the active version differs from the installed one. */
export interface HandChange {
  /** For people. */
  readonly text: string
  /** False if only files inside the version were changed. */
  readonly isWhole: boolean
}

/** Watches the links to the active version, and its code outside of packages. */
export class HandChanges {
  readonly #scope: Scope
  readonly #versions: Versions
  readonly #state: () => UpdateState
  readonly #report: (change: HandChange | undefined) => void
  readonly #timer: ResettableTimer
  #ends: (() => void)[] = []
  /** The id of the version whose last scan is still valid. */
  #seen: string | undefined
  #looking: Promise<void> | undefined

  constructor(
    scope: Scope,
    versions: Versions,
    state: () => UpdateState,
    report: (change: HandChange | undefined) => void,
  ) {
    this.#scope = scope
    this.#versions = versions
    this.#state = state
    this.#report = report
    this.#timer = scope.timer(() => {
      this.#looking ??= this.#look()
    })
  }

  /** The state may have changed. */
  renew(): void {
    const { current, pending } = this.#state()
    if (pending === undefined && current?.id !== this.#seen) this.#timer.within(STEP_MS)
  }

  async #look(): Promise<void> {
    const { home } = this.#versions
    const { current, pending, data } = this.#state()
    const ends = this.#ends.splice(0)
    this.#seen = pending === undefined ? current?.id : undefined
    const isInstalled = pending === undefined && current !== undefined && current.id !== FOUND.id
    const finding = isInstalled
      ? this.#find(current, new DataPaths(data))
      : Promise.resolve(undefined)
    const change = await home.chores.attempt('look at the active version', finding)
    for (const end of ends) end()
    this.#looking = undefined
    // A switch may have begun meanwhile.
    if (this.#state().pending !== undefined) this.#seen = undefined
    else if (this.#seen === this.#state().current?.id) this.#report(change)
    this.renew()
  }

  /** Each folder is watched before it is scanned, so that no change is missed. */
  async #find(current: Version, data: DataPaths): Promise<HandChange | undefined> {
    const versions = this.#versions
    const { home } = versions
    const tops = await versions.namesIn(current)
    this.#watch(home.to, (name) => name === home.name || tops.includes(name))
    this.#watch(home.path, (name) => name === CURRENT || name === nameOf(current))
    if (tops.length === 0 || !isSame(await versions.linked(), current)) {
      return { text: `${home.at(CURRENT)} no longer leads to it`, isWhole: true }
    }
    for (const name of tops) {
      const path = home.store.join(home.to, name)
      // Another series may have taken the name over.
      if ((await targetAt(home.disk, path))?.startsWith(OWN_START)) continue
      return { text: `${path} no longer leads to it`, isWhole: true }
    }
    const tree = await Tree.of(home.store, home.at(nameOf(current)), home.mark)
    const isCode = (name: string): boolean =>
      CODE.test(name) && !name.includes('/node_modules/') && !data.has(name)
    const code = tree.record.names().filter(isCode)
    for (const folder of [...new Set(code.map(parentOf))].slice(0, FOLDERS_MAX)) {
      this.#watch(tree.pathOf(folder), (name) => CODE.test(name))
    }
    for (const name of code) {
      if (await tree.isUnchanged(name)) continue
      return { text: `${home.store.join(home.to, name)} was changed or removed`, isWhole: false }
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
      this.#ends.push(this.#scope.own(this.#versions.home.disk.watch(folder, handle)))
    } catch {
      // The folder is gone, which the scan detects. If the system has no more watchers, the next start scans again.
    }
  }
}
