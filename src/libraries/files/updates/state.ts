// What a machine remembers about the versions of one offer, how that changes, and its stored form. Each step of an update is
// stored before it is taken, so that it can be repeated after a crash.

import { groupOfOffer, type OfferId, type OfferValue } from '../../../../protocol/files/files.ts'
import { type Lineage, readLineage } from '../../../../protocol/files/lineage.ts'
import { type Release, readRelease } from '../../../../protocol/files/releases.ts'
import {
  type Proof,
  readProofs,
  readSigned,
  type SignedFacts,
  withProof,
} from '../../../../protocol/files/signatures.ts'
import { UsageError } from '../../kit.ts'

const FORMAT_VERSION = 1
const FAILED_MAX = 64
const ID = /^(?:[\da-f]{16,64}|found)$/

/** A version of an offer. */
export interface Version {
  /** That of the offer, or `found`. */
  readonly id: string
  /** The id under which earlier versions of Lyre pass on the plain files of this version. */
  readonly plainId?: string | undefined
  /** Above that of the versions that it replaces. */
  readonly at: number
  readonly replaces?: Lineage | undefined
  readonly release?: Release | undefined
  readonly signed?: SignedFacts | undefined
}

/** What is stored of an offer. */
export function versionOf({ id, plain, at, replaces, release, signed }: OfferValue): Version {
  return { id, plainId: plain?.id, at, replaces, release, ...(signed && { signed }) }
}

/** Only a version that came with an offer has a whole id. */
export function idOf({ id }: Version): OfferId | undefined {
  return id.length === 64 ? id : undefined
}

/** Stands for the files that were in the folder before the first update. */
export const FOUND: Version = { id: 'found', at: 0 }

/** A switch of versions that is not over. */
export interface Pending {
  /** `trial`: the version is visible. `return`: it has failed, and the current one is visible again. */
  readonly kind: 'trial' | 'return'
  readonly version: Version
  /** How often the trial has begun. */
  readonly attempts: number
  /** What moves along with the switch: our copies of what the publisher could not offer, and shipped databases that are in use. */
  readonly leftOut: readonly string[]
  /** The data paths of the version, if its release takes some back. */
  readonly data?: readonly string[] | undefined
  /** The options with which the switch began. Only an updater that has them may end it. */
  readonly needs?: readonly ('trial' | 'check')[] | undefined
  /** Set for a return from a version that could not become visible. It has not failed. */
  readonly isUntried?: true | undefined
}

/** The versions of one offer in one folder. */
export interface UpdateState {
  /** The key, the name and the publisher of the offer. */
  readonly key: string
  readonly name: string
  readonly from: string
  /** The last version that has passed. */
  readonly current?: Version | undefined
  readonly previous?: Version | undefined
  readonly pending?: Pending | undefined
  /** The last release that a deploy has offered, whatever became of it. */
  readonly offered?: Version | undefined
  /** The paths that releases have named as data, and that all versions share. A folder may end with `/`. */
  readonly data?: readonly string[] | undefined
  /** Paths that are no longer data, until their content has been put aside. */
  readonly retired?: readonly string[] | undefined
  /** The local entries from before the first release. They move to each version that becomes visible and does not ship them. */
  readonly carried?: readonly string[] | undefined
  /** Set if peers have named the release of the current version, until its local entries are listed in `carried`. */
  readonly inherits?: true | undefined
  /** Set from before missing files come back until the version has been started and checked with them. */
  readonly needsStart?: true | undefined
  /** The highest proof of each device whose versions have run here. */
  readonly proofs?: readonly Proof[] | undefined
  /** The oldest first. */
  readonly failed: readonly (Version & { readonly reason: string })[]
}

/** The version that users of the folder see. */
export function visibleIn({ pending, current }: UpdateState): Version | undefined {
  return pending?.kind === 'trial' ? pending.version : current
}

/** The version that was visible before the pending switch. */
export function leftIn({ pending, current }: UpdateState): Version | undefined {
  return pending?.kind === 'trial' ? current : pending?.version
}

/** Why a version has failed, if it has. */
export function failureOf({ failed }: UpdateState, id: string): string | undefined {
  return failed.find((version) => version.id === id || version.plainId === id)?.reason
}

/** Whether all local entries still move along, because the machine has applied no release. */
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

/** The state stores no empty lists of paths. */
export function unlessEmpty<Item>(list: readonly Item[]): readonly Item[] | undefined {
  return list.length > 0 ? list : undefined
}

/** The state after the pending trial has ended. @param failure undefined if it has succeeded. */
export function afterTrial(state: UpdateState, failure: string | undefined): UpdateState {
  const { current, previous, pending, failed } = state
  if (pending === undefined) return state
  const { version } = pending
  if (pending.kind === 'return') {
    const add = (one: UpdateState['failed'][number]) =>
      failure === undefined || one.id !== version.id
        ? one
        : { ...one, reason: `${one.reason}; then the previous version failed, too: ${failure}` }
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
      kind: 'return',
      version,
      attempts: 0,
      leftOut: pending.leftOut,
      needs: pending.needs,
    },
    failed: [...failed, { ...version, reason: failure }].slice(-FAILED_MAX),
  }
}

/** The text of the file. */
export function encodeState(state: UpdateState): string {
  return `${JSON.stringify({ version: FORMAT_VERSION, ...state }, undefined, 2)}\n`
}

/**
 * Reads the text of the file.
 * @returns undefined if it is damaged. @throws UsageError if a later version of Lyre wrote it.
 */
export function decodeState(text: string, path: string): UpdateState | undefined {
  let stored: UpdateState & { readonly version?: unknown }
  try {
    stored = { ...JSON.parse(text) }
  } catch {
    return undefined
  }
  const { version, key, name, from, current, previous, pending, offered, data, failed } = stored
  const { retired, carried } = stored
  const repair = stored.needsStart === true && { needsStart: stored.needsStart }
  const heritage = stored.inherits === true && { inherits: stored.inherits }
  if (typeof version === 'number' && version > FORMAT_VERSION) {
    throw new UsageError(`a later version of Lyre has written ${path}: update Lyre`)
  }
  const isRight =
    version === FORMAT_VERSION &&
    [key, name, from].every(isText) &&
    groupOfOffer(key) !== undefined &&
    [current, previous, offered].every((one) => one === undefined || isVersion(one)) &&
    (pending === undefined || isPending(pending)) &&
    [data, retired, carried].every(isPathList) &&
    Array.isArray(failed) &&
    failed.every((one) => isVersion(one) && isText(one.reason))
  return isRight
    ? {
        key,
        name,
        from,
        current,
        previous,
        pending,
        offered,
        data,
        retired,
        carried,
        failed,
        ...repair,
        ...heritage,
        ...(stored.proofs && { proofs: readProofs(stored.proofs) }),
      }
    : undefined
}

function isPending(pending: Pending | null): boolean {
  if (pending?.kind !== 'trial' && pending?.kind !== 'return') return false
  const { version, attempts, leftOut, data, needs = [] } = pending
  return (
    isVersion(version) &&
    Number.isInteger(attempts) &&
    isPathList(data) &&
    Array.isArray(needs) &&
    needs.every((need) => need === 'trial' || need === 'check') &&
    Array.isArray(leftOut) &&
    leftOut.every(isText)
  )
}

function isVersion(version: Version | null): boolean {
  if (typeof version?.at !== 'number' || !isText(version.id) || !ID.test(version.id)) return false
  const { replaces, release, signed } = version
  return (
    (signed === undefined || readSigned(signed) !== undefined) &&
    (replaces === undefined || readLineage(replaces) !== undefined) &&
    (release === undefined || readRelease(release) !== undefined)
  )
}

function isPathList(paths: unknown): boolean {
  return paths === undefined || (Array.isArray(paths) && paths.every(isDataPath))
}

function isDataPath(path: unknown): boolean {
  return typeof path === 'string' && !/(^|\/)\.{0,2}\/|(^|\/)\.{1,2}$|^$/.test(path)
}

function isText(value: unknown): boolean {
  return typeof value === 'string'
}
