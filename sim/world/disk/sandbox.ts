// The limits that a service manager puts on one process's use of its disk.

export type WriteRefusal = 'EACCES' | 'EROFS'

/** All paths are absolute. */
export interface Sandbox {
  readonly home: string
  /** Lets the process write in a further folder. */
  allow(folder: string): void
  /**
   * Why the process may not change a file, or the names in a folder. Undefined if it may.
   * @param path without symbolic links.
   */
  refusalOf(path: string): WriteRefusal | undefined
  /**
   * Called when a change in this folder is refused.
   * @returns the advice for the error.
   */
  reportRefusal(folder: string): string
  /** The advice for the error about a missing path, if there is any. */
  adviceForMissing(path: string): string | undefined
}
