// The options of updates(), and the arguments of its callbacks.

import type { OfferId } from '../../../../protocol/files/files.ts'
import type { InstallationFacts } from '../../../../protocol/updates/facts.ts'
import type { FetchProgress } from '../../files/fetch.ts'
import type { FetchOptions, Offer } from '../../files/offer.ts'
import type { OptionNames } from '../../kit.ts'

/** Where to keep the versions, and how to try them. */
export interface UpdateOptions extends Pick<FetchOptions, 'to' | 'overwrite' | 'bytesMax'> {
  /**
   * Chooses offers by their name and publisher. An offer is taken if the awaited result is truthy.
   * Default: all.
   */
  readonly accept?:
    | ((offer: Pick<Offer, 'name' | 'from'>) => boolean | PromiseLike<boolean>)
    | undefined
  /**
   * Starts and checks the version that has become visible. If it throws, rejects or returns false,
   * Lyre rolls back, and calls it again for the previous version. It needs a sealed network.
   */
  readonly trial?: ((trial: Trial) => unknown) | undefined
  /**
   * The time limit of a trial, in milliseconds. A trial that exceeds it has failed. Default:
   * 60,000.
   */
  readonly trialMs?: number | undefined
  /**
   * A health check that tests the version without starting it. It is called repeatedly after the
   * trial, until the probation is over. If it throws, rejects or returns false, the version has
   * failed. It has the time limit of the trial, and needs a sealed network.
   */
  readonly check?: ((trial: Trial) => unknown) | undefined
  /**
   * How long `check` must keep succeeding, unless the deploy has set its own `probationMs`.
   * Default: 30,000.
   */
  readonly probationMs?: number | undefined
  /**
   * Asks each deploy to include the npm packages that the application needs. A list limits this to
   * the applications with these names. Default: false.
   */
  readonly packages?: boolean | readonly string[] | undefined
  /** What this machine tells each deploy about one application. Each update rereads it. */
  readonly installation?: InstallationFacts | undefined
  /**
   * The Unix group of the programs. Only it and this user can read a version's private files.
   * Default: the files get their published modes.
   */
  readonly programGid?: number | undefined
  /**
   * Lets versions share the unchanged files below `node_modules`, so that an update does not write
   * them again. Set it only if the programs cannot write to this user's files. Default: false.
   */
  readonly sharePackages?: boolean | undefined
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
  installation: true,
  programGid: true,
  sharePackages: true,
  onUpdate: true,
  onProgress: true,
}

/** The argument of `trial` and `check`: the version that has become visible. */
export interface Trial {
  /** The version's id. Undefined for files that were in the folder before the first update. */
  readonly id: OfferId | undefined
  /** The name of the offer. The text comes from a peer. */
  readonly name: string
  /** The name of its publisher. */
  readonly from: string
  /** The absolute path of `to`. */
  readonly folder: string
  /** Whether this is the previous version, after a rollback. */
  readonly isReturn: boolean
  /** Set if a deploy goes back to an earlier version, as `lyre deploy --back` does. */
  readonly isBack?: true | undefined
  /** Counts from 1, and grows when a crash or a restart has interrupted the trial. */
  readonly attempt: number
  /** Aborted when the time is over, or the updates end. */
  readonly signal: AbortSignal
}

/** A step of an update. */
export interface Update {
  /**
   * `waiting`: the machine waits for its turn, or the offer may be incomplete or conflicts with
   * another one. `full`: it waits for disk space. `returning`: the trial has failed, and Lyre rolls
   * back to the previous version. `outdated`: there is a newer version, here or on offer, or the
   * rollout has stopped. The last step is `done`, `failed` or `outdated`.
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
  /**
   * With `done` and `failed`: the local entries that were in the way or left over, and were moved
   * to a backup folder.
   */
  readonly putAside?: readonly PutAside[] | undefined
}

/**
 * A local file or folder that is not part of the visible version, and was moved to a backup folder.
 * Lyre never deletes it.
 */
export interface PutAside {
  /** Where it was, relative to `to`. */
  readonly name: string
  /** Where it is now. */
  readonly path: string
  /** Why it was moved, as a short human-readable sentence. */
  readonly reason?: string | undefined
}
