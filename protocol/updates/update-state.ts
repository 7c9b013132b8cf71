// What a machine remembers about the versions of one offer, and how that changes. Each step of an
// update is stored before it is taken, so that it can be repeated after a crash.
// Spec: updater.md.

import { joinFailures, type TrialFailure } from '../base/trial-failure.ts'
import { type Ancestry, supersede, type VersionMetadata } from '../files/ancestry.ts'
import type { OfferId, OfferValue } from '../files/files.ts'
import type { Release } from '../files/releases.ts'
import { type Proof, type SignedFacts, withProof } from '../files/signatures.ts'

const FAILED_MAX = 64

/** A version of an offer. */
export interface Version {
  /** The id of the offer, or `found` (see FOUND). */
  readonly id: string
  /** The id of the plain version in this one. Ancestries use it as their key. */
  readonly plainId?: string | undefined
  /** A logical timestamp, higher than in the versions that it replaces. */
  readonly at: number
  readonly replaces?: Ancestry | undefined
  readonly release?: Release | undefined
  readonly signed?: SignedFacts | undefined
  /** Set if it was installed from a folder of this machine. Peers do not know it. */
  readonly isLocal?: true | undefined
  /** Of a local version: the proof of the device that has installed it. */
  readonly proof?: Proof | undefined
}

/** The fields of an offer that are saved in the state. */
export function versionOf({ id, plain, at, replaces, release, signed }: OfferValue): Version {
  return { id, plainId: plain?.id, at, replaces, release, ...(signed && { signed }) }
}

/** A local version. It replaces `known` and those that have run or failed (updater.md 2.7). */
export function localVersionOf(
  { current, failed }: UpdateState,
  { id, plain }: Pick<OfferValue, 'id' | 'plain'>,
  known: readonly VersionMetadata[] = [],
): Version {
  // Local versions stay out of each other's ancestry, so that they never raise `at` above the next
  // deploy.
  const start = current?.isLocal ? current : { at: 0, replaces: {} }
  const had = [...(current ? [current] : []), ...failed]
    .filter((one) => !one.isLocal && idOf(one) !== undefined)
    .map((one) => ({ ...one, plain: { id: one.plainId ?? one.id } }))
  const { at, replaces } = supersede({ id, at: start.at, replaces: start.replaces }, [
    ...had,
    ...known,
  ])
  return { id, plainId: plain?.id, at, replaces, isLocal: true }
}

/** The full offer id of a version. Undefined if its manifest was never known. */
export function idOf({ id }: Version): OfferId | undefined {
  return id.length === 64 ? id : undefined
}

/** The name of the release folder of a version. */
export function nameOf({ id }: Version): string {
  return id.slice(0, 16)
}

/** Whether two versions have the same folder. */
export function isSame(one: Version | undefined, other: Version): boolean {
  return one !== undefined && nameOf(one) === nameOf(other)
}

/** Stands for the files that were in the folder before the first update. */
export const FOUND: Version = { id: 'found', at: 0 }

/** The kind of a switch back to the current version, as the state file spells it. */
export const ROLLBACK = 'return'

/** An unfinished switch from one version to another. */
export interface Pending {
  /** In a trial, the new version is visible. In a rollback, the current one is visible again. */
  readonly kind: 'trial' | typeof ROLLBACK
  readonly version: Version
  /** How often the trial has begun. */
  readonly attempts: number
  /**
   * The entries that move along with the switch: our copies of files that the publisher left out,
   * and shipped databases that are in use.
   */
  readonly leftOut: readonly string[]
  /** The data paths of the version, if its release withdraws some (`notData`). */
  readonly data?: readonly string[] | undefined
  /**
   * The updater options that were set when the switch began. Only an updater with these options may
   * finish the switch.
   */
  readonly needs?: readonly ('trial' | 'check')[] | undefined
  /**
   * Set for a rollback from a version that could not become visible. It does not count as failed.
   */
  readonly isUntried?: true | undefined
}

/** The versions of one offer in one folder. */
export interface UpdateState {
  /** The key, the name and the publisher of the offer. */
  readonly key: string
  readonly name: string
  readonly from: string
  /** The last version that has passed its trial. */
  readonly current?: Version | undefined
  readonly previous?: Version | undefined
  readonly pending?: Pending | undefined
  /** The last release that a deploy has offered, whatever became of it. */
  readonly offered?: Version | undefined
  /**
   * The paths that releases have named as data, and that all versions share. A folder may end with
   * `/`.
   */
  readonly data?: readonly string[] | undefined
  /** Paths that are no longer data, until their content has been moved to a backup. */
  readonly retired?: readonly string[] | undefined
  /**
   * Local files that existed before the first deploy. They are carried over to each new active
   * version that does not ship them.
   */
  readonly carried?: readonly string[] | undefined
  /** The patterns of the paths that belonged to the machine at the last switch (facts.md). */
  readonly exclude?: readonly string[] | undefined
  /**
   * Set when the node learns from peers that its current version is a release. Cleared once the
   * local entries are listed in `carried`.
   */
  readonly inherits?: true | undefined
  /**
   * Set before missing files are restored, and cleared when the version has been started and
   * checked with them.
   */
  readonly needsStart?: true | undefined
  /** The highest proof of each device whose versions have run here. */
  readonly proofs?: readonly Proof[] | undefined
  /** The versions that have failed here, the oldest first. */
  readonly failed: readonly (Version & TrialFailure)[]
}

/** The active version, which the links in the folder point to. */
export function visibleIn({ pending, current }: UpdateState): Version | undefined {
  return pending?.kind === 'trial' ? pending.version : current
}

/** The version that was visible before the pending switch. */
export function outgoingIn({ pending, current }: UpdateState): Version | undefined {
  return pending?.kind === 'trial' ? current : pending?.version
}

/** Why a version has failed, if it has. */
export function failureOf({ failed }: UpdateState, id: string): string | undefined {
  return failed.find((version) => version.id === id || version.plainId === id)?.reason
}

/**
 * Whether all local entries are carried over to the next version. True until the machine has
 * applied a release.
 */
export function carriesAll({ current, inherits }: UpdateState): boolean {
  return inherits === true || current?.release === undefined
}

/** The state in which only these paths are data. */
export function withData(state: UpdateState, data: readonly string[] | undefined): UpdateState {
  if (data === undefined) return state
  const retired = (state.data ?? []).filter((path) => !data.includes(path))
  return { ...state, data: unlessEmpty(data), retired: unlessEmpty(retired) }
}

/** The state with the proof of its current version. */
export function withProofs(state: UpdateState): UpdateState {
  const signed = state.current?.signed
  return signed ? { ...state, proofs: withProof(state.proofs ?? [], signed) } : state
}

/** Returns undefined for an empty list, because the state stores none. */
export function unlessEmpty<Item>(list: readonly Item[]): readonly Item[] | undefined {
  return list.length > 0 ? list : undefined
}

/**
 * The state after the pending trial has ended.
 * @param failure undefined if it has succeeded.
 */
export function afterTrial(
  state: UpdateState,
  failure: TrialFailure | string | undefined,
): UpdateState {
  const { current, previous, pending, failed } = state
  if (pending === undefined) return state

  const { version } = pending
  if (pending.kind === ROLLBACK) {
    const add = (one: UpdateState['failed'][number]) =>
      failure === undefined || one.id !== version.id
        ? one
        : { ...one, ...joinFailures(one, '; then the previous version failed, too: ', failure) }
    return { ...state, pending: undefined, failed: failed.map(add) }
  }

  if (failure === undefined) {
    return {
      ...withData(state, pending.data),
      current: version,
      previous: current,
      needsStart: undefined,
      pending: undefined,
    }
  }

  return {
    ...state,
    previous: previous?.id === version.id ? undefined : previous,
    pending: {
      kind: ROLLBACK,
      version,
      attempts: 0,
      leftOut: pending.leftOut,
      needs: pending.needs,
    },
    failed: [...failed, { ...version, ...joinFailures(failure) }].slice(-FAILED_MAX),
  }
}
