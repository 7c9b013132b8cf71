// The options of updates(), and the arguments of its callbacks.

import type { OfferId } from '../../../../protocol/files/files.ts'
import type { OptionNames } from '../../kit.ts'
import type { FetchProgress } from '../fetch.ts'
import type { FetchOptions, Offer } from '../offer.ts'

/** Where to keep the versions, and how to try them. */
export interface UpdateOptions extends Pick<FetchOptions, 'to' | 'overwrite' | 'bytesMax'> {
  /** Chooses offers by their name and publisher. An offer is taken if the awaited result is truthy. Default: all. */
  readonly accept?:
    | ((offer: Pick<Offer, 'name' | 'from'>) => boolean | PromiseLike<boolean>)
    | undefined
  /**
   * Starts and checks the version that has become visible. If it throws, rejects or returns false, Lyre rolls back, and calls it
   * again for the previous version. It needs a sealed network.
   */
  readonly trial?: ((trial: Trial) => unknown) | undefined
  /** After this time a trial has failed. Default: 60,000. */
  readonly trialMs?: number | undefined
  /**
   * Says whether the version still works, without starting it. It is called after the trial, again and again until the probation is
   * over. If it throws, rejects or returns false, the version has failed. It has the time limit of the trial, and needs a sealed network.
   */
  readonly check?: ((trial: Trial) => unknown) | undefined
  /** How long `check` has to succeed, unless the version was deployed with a time of its own. Default: 30,000. */
  readonly probationMs?: number | undefined
  /**
   * Asks each deploy to include the packages that the application needs. A list asks only for the applications with these names.
   * Default: false.
   */
  readonly packages?: boolean | readonly string[] | undefined
  /** Called at each step. Without it, a failure is the `warning` `offer-failed`. */
  readonly onUpdate?: ((update: Update) => void) | undefined
  readonly onProgress?: ((progress: FetchProgress, offer: Offer) => void) | undefined
}

/** The names of all options. */
export const UPDATE_OPTIONS: OptionNames<UpdateOptions> = {
  to: true,
  overwrite: true,
  bytesMax: true,
  accept: true,
  trial: true,
  trialMs: true,
  check: true,
  probationMs: true,
  packages: true,
  onUpdate: true,
  onProgress: true,
}

/** A version that has become visible. */
export interface Trial {
  /** Undefined for files that were in the folder before the first update. */
  readonly id: OfferId | undefined
  /** The name of the offer. The text comes from a peer. */
  readonly name: string
  /** The name of its publisher. */
  readonly from: string
  /** The absolute path of `to`. */
  readonly folder: string
  /** Whether this is the previous version, after a rollback. */
  readonly isReturn: boolean
  /** Counts from 1, and grows when a crash or a restart has interrupted the trial. */
  readonly attempt: number
  /** Aborted when the time is over, or the updates end. */
  readonly signal: AbortSignal
}

/** A step of an update. */
export interface Update {
  /**
   * `waiting`: for its turn, or the offer may be only a part of a version, or conflicts with another one. `full`: it waits for disk space.
   * `returning`: the trial has failed, and Lyre rolls back to the previous version. `outdated`: there is a
   * newer version, here or on offer, or the rollout has stopped. The last step is `done`, `failed` or `outdated`.
   */
  readonly state:
    | 'fetching'
    | 'waiting'
    | 'full'
    | 'trying'
    | 'returning'
    | 'done'
    | 'failed'
    | 'outdated'
  readonly id: OfferId
  readonly name: string
  readonly from: string
  /** The last version that has passed its trial on this machine. */
  readonly has: OfferId | undefined
  /** Undefined for a trial that is repeated after a restart. */
  readonly offer: Offer | undefined
  /** The reason of `waiting`, `returning` and `failed`. */
  readonly error: Error | undefined
  /** With `done` and `failed`: the local entries that were in the way or left over, and were moved to a backup folder. */
  readonly putAside?: readonly PutAside[] | undefined
}

/** A file or folder that Lyre did not write, and that is no part of the visible version. Lyre never deletes it. */
export interface PutAside {
  /** Where it was, relative to `to`. */
  readonly name: string
  /** Where it is now. */
  readonly path: string
  /** Why, as a short human-readable sentence. */
  readonly reason?: string | undefined
}
