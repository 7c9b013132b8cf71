// The layout of the install root, which holds all versions of one offer. MARK is a prefix of the
// series id. The visible version is the active one, and one atomic rename of `current` switches to
// another:
//
//   TO/app -> .lyre-MARK/current/app
//   TO/.lyre-MARK/current -> ID
//   TO/.lyre-MARK/ID/app/...            the release folder from which the program runs
//   TO/.lyre-MARK/ID.original/app/...   the version as it was published
//   TO/.lyre-MARK/ID.manifest
//   TO/.lyre-MARK/ID.backups            the backup locations of what a rollback to ID restores
//   TO/.lyre-MARK/data/app/...          the application's data, to which each release folder links
//   TO/.lyre-MARK/aside/ID/app/...      backups of local files that were in the way or left over
//   TO/.lyre-MARK/displaced.json        the backup locations of carried local files that shipped
//                                       ones displaced
//   TO/.lyre-MARK/state.json
//   TO/.lyre-MARK/state.copy

import type { FileStore } from '../../files/file-store.ts'
import type { Disk } from '../../kit.ts'
import { BestEffortSteps } from './best-effort-steps.ts'

export const CURRENT = 'current'
export const DATA = 'data'
export const BACKUP_FOLDER = 'aside'
/** The name prefix of Lyre's own files. */
export const OWN_PREFIX = '.lyre-'
/** The name of a temporary symlink, which is then renamed over another entry in the same folder. */
export const TEMP_LINK = '.lyre-link'

/** The folder `TO/.lyre-MARK`. */
export class InstallRoot {
  readonly store: FileStore
  readonly disk: Disk
  readonly to: string
  readonly name: string
  readonly path: string
  /**
   * The MARK in the folder's name. It is used in the names of Lyre's own files, even for a version
   * from another series.
   */
  readonly seriesPrefix: string
  readonly bestEffort = new BestEffortSteps()

  /** @param to an absolute path. */
  constructor(store: FileStore, to: string, name: string) {
    this.store = store
    this.disk = store.disk
    this.to = to
    this.name = name
    this.path = store.join(to, name)
    this.seriesPrefix = name.slice(OWN_PREFIX.length)
  }

  at(...names: string[]): string {
    return this.disk.path.join(this.path, ...names)
  }
}

/**
 * The relative symlink target from `name` in a release folder to the same name in `place`, another
 * folder of the install root.
 */
export function linkTo(place: string, name: string): string {
  return `${'../'.repeat(name.split('/').length)}${place}/${name}`
}

/**
 * The folder (`current`, `data` or `aside`) that one of Lyre's symlinks points into.
 * @returns undefined for other links.
 */
export function placeOf(name: string, target: string): string | undefined {
  const [, place, kind] = /^(?:\.\.\/)+((current|data)|aside\/[^/]+)\//.exec(target) ?? []
  return place !== undefined && target === linkTo(place, name) ? (kind ?? BACKUP_FOLDER) : undefined
}
