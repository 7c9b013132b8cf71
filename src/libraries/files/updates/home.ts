// The names in the folder with the versions of one offer. One rename switches from one version to another:
//
//   TO/app -> .lyre-MARK/current/app
//   TO/.lyre-MARK/current -> ID
//   TO/.lyre-MARK/ID/app/...            the tree from which the program runs
//   TO/.lyre-MARK/ID.original/app/...   the version as it was published
//   TO/.lyre-MARK/ID.manifest
//   TO/.lyre-MARK/data/app/...          the data of the application, to which each tree has links
//   TO/.lyre-MARK/aside/ID/app/...      what was in the way or left over
//   TO/.lyre-MARK/displaced.json        where the carried entries are that made way for shipped ones
//   TO/.lyre-MARK/state.json
//   TO/.lyre-MARK/state.copy

import type { Disk } from '../../kit.ts'
import type { FileStore } from '../store.ts'
import { Chores } from './chores.ts'

export const CURRENT = 'current'
export const DATA = 'data'
export const ASIDE = 'aside'
/** What the names of Lyre's own files begin with. */
export const OWN_START = '.lyre-'
/** A link that is about to replace an entry of its folder. */
export const LINK_DRAFT = '.lyre-link'

/** The folder `TO/.lyre-MARK`. */
export class Home {
  readonly store: FileStore
  readonly disk: Disk
  readonly to: string
  readonly name: string
  readonly path: string
  /** Lyre's own files in the home are named after it, whatever series a version is from. */
  readonly mark: string
  readonly chores = new Chores()

  /** @param to an absolute path. */
  constructor(store: FileStore, to: string, name: string) {
    this.store = store
    this.disk = store.disk
    this.to = to
    this.name = name
    this.path = store.join(to, name)
    this.mark = name.slice(OWN_START.length)
  }

  at(...names: string[]): string {
    return this.disk.path.join(this.path, ...names)
  }
}

/** The target of a link in a tree that leads to the same name in another folder of the home. */
export function linkTo(place: string, name: string): string {
  return `${'../'.repeat(name.split('/').length)}${place}/${name}`
}

/** The folder of the home into which a link of Lyre leads. @returns undefined for other links. */
export function placeOf(name: string, target: string): string | undefined {
  const [, place, kind] = /^(?:\.\.\/)+((current|data)|aside\/[^/]+)\//.exec(target) ?? []
  return place !== undefined && target === linkTo(place, name) ? (kind ?? ASIDE) : undefined
}
