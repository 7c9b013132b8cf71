// The options of keepFolder().

import type { OfferId } from '../../../../protocol/files/files.ts'
import { type OptionNames, UsageError } from '../../kit.ts'
import type { FetchProgress } from '../fetch.ts'
import { checkBytesMax, type FetchOptions, type Offer } from '../offer.ts'

/** A version that a kept folder has completely. */
export interface FolderVersion {
  readonly id: OfferId
  /** The name of the offer. */
  readonly name: string
  /** The name of the peer that has published it. */
  readonly from: string
  /** How many files there are. */
  readonly files: number
  /** The size of all files. */
  readonly bytes: number
}

/** Which offer a folder follows, and how. */
export interface KeepFolderOptions extends Pick<FetchOptions, 'to' | 'overwrite' | 'bytesMax'> {
  /** The name of the offer, or a function that chooses any number of offers. */
  readonly name: string | ((offer: Pick<Offer, 'name' | 'from'>) => boolean)
  /**
   * Whether entries of earlier versions are removed if a new one lacks them and the user has not
   * changed them. Default: true.
   */
  readonly delete?: boolean | undefined
  /**
   * Called once for each version that is in place, including the one that is there at the start.
   */
  readonly onComplete?: ((version: FolderVersion) => unknown) | undefined
  /**
   * Called when a fetch begins. `fetched` settles as `offer.fetch()` would. With this option, a
   * failed fetch causes no warning.
   */
  readonly onFetch?: ((offer: Offer, fetched: Promise<unknown>) => void) | undefined
  readonly onProgress?: ((progress: FetchProgress, offer: Offer) => void) | undefined
}

export const KEEP_FOLDER_OPTIONS: OptionNames<KeepFolderOptions> = {
  name: true,
  to: true,
  overwrite: true,
  bytesMax: true,
  delete: true,
  onComplete: true,
  onFetch: true,
  onProgress: true,
}

/** @throws UsageError */
export function checkKeepFolderOptions({ name, to, bytesMax, ...others }: KeepFolderOptions): void {
  if (typeof name !== 'function' && (typeof name !== 'string' || name === '')) {
    throw new UsageError("keepFolder() needs the name of the offer, such as { name: 'films' }")
  }
  if (typeof to !== 'string' || to === '') {
    throw new UsageError("keepFolder() needs the folder for the files, such as { to: 'media' }")
  }
  checkBytesMax(bytesMax)
  for (const option of ['onComplete', 'onFetch', 'onProgress'] as const) {
    if (others[option] !== undefined && typeof others[option] !== 'function')
      throw new UsageError(`${option} has to be a function`)
  }
}
