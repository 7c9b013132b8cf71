// The live value in which a machine (a node that updates atomically) announces the state of one of
// its folders.
// Spec: releases.md.

import { type ReasonParts, readReasonParts } from '../base/trial-failure.ts'
import { type Ancestry, readAncestry } from './ancestry.ts'
import { type OfferId, type OfferValue, readOffer, type SeriesId } from './files.ts'
import { isData, isDeployId, readReason, readStage, type Stage } from './releases.ts'
import { type Proof, readProof } from './signatures.ts'

/** A machine's key. It starts like an offer key, so all nodes that use files receive the value. */
const KEY = /^lyre\/files\/machine-[\da-f]{8}\/(.+)$/s
const PACKAGES_KEY = /^lyre\/files\/packages-[\da-f]{8}\/(.+)$/s
const SERIES = /^[\da-f]{32}$/
const STATES: readonly MachineState[] = [
  'refused',
  'waiting',
  'fetching',
  'trying',
  'done',
  'failed',
]
const ASIDE_MAX = 3
const KEPT_FILES_MAX = 16
/** Large enough for the last output lines of two failed commands. */
const ANSWER_LENGTH_MAX = 2_000

/**
 * How far a machine is with a release. `refused`: its program does not accept the offer. `waiting`:
 * the rollout has not reached it yet.
 */
export type MachineState = 'refused' | 'waiting' | 'fetching' | 'trying' | 'done' | 'failed'

/** A version that a machine has on its disk. */
export type KeptVersion = Pick<OfferValue, 'id' | 'at' | 'files' | 'bytes' | 'pieces' | 'plain'> & {
  readonly proof?: Proof | undefined
  /** The last stage that the machine has heard of. A version from `lyre share` counts as `open`. */
  readonly stage?: Stage | undefined
}

/** A release that has failed its trial. */
export interface Stop {
  readonly mark: string
  readonly id: OfferId
  readonly at: number
  readonly reason: string
}

/** The entries that an update has moved to a backup on a machine. */
export interface AsideSummary {
  /** The names of the first entries. */
  readonly names: readonly string[]
  readonly count: number
  /** Why the first entry was moved. */
  readonly reason: string
}

/** The status of a machine for the last release that it was offered. */
export interface Answer {
  readonly mark: string
  readonly state: MachineState
  /** The release stage that the machine has stored, if it runs the release. */
  readonly stage?: Stage | undefined
  readonly reason?: string | undefined
  readonly reasonParts?: ReasonParts | undefined
  readonly aside?: AsideSummary | undefined
}

/** The live value of a machine. */
export interface MachineValue {
  readonly series: SeriesId
  /** The name of the offer. */
  readonly name: string
  /** Whether it has a health check, which runs for a while (the probation) after each update. */
  readonly hasCheck: boolean
  readonly hasTrial: boolean
  readonly current?: KeptVersion | undefined
  /** The ancestry of `current`, if that was installed on the machine and so has no offer. */
  readonly replaces?: Ancestry | undefined
  readonly previous?: KeptVersion | undefined
  /** The last release that a deploy has offered to the machine. */
  readonly offered?: KeptVersion | undefined
  /** The data paths, which all versions on the machine share. */
  readonly data?: readonly string[] | undefined
  readonly answer?: Answer | undefined
  readonly stop?: Stop | undefined
  /** Replay protection: a new version needs a higher `at` than this proof has. */
  readonly floor?: Proof | undefined
  /** The names of the facts of a version that its updater knows (facts.md). */
  readonly obeys?: readonly string[] | undefined
  /** The files of its current version that stay if the next one lacks them (facts.md). */
  readonly keptFiles?: readonly string[] | undefined
}

/** @param place a number for the folder, as from placeOf(). */
export function machineKey(place: number, group: string): string {
  return `lyre/files/machine-${place.toString(16).padStart(8, '0')}/${group}`
}

/** The group in the key of a machine, or undefined for any other key. */
export function groupOfMachine(key: string): string | undefined {
  return KEY.exec(key)?.[1]
}

/**
 * The key of the live value with which a machine asks for packages.
 * @param place as for machineKey().
 */
export function packagesKey(place: number, group: string): string {
  return machineKey(place, group).replace('machine', 'packages')
}

/** Whether a live value asks for the packages of an application (releases.md 4.2). */
export function asksForPackages(
  key: string,
  value: unknown,
  { group, name }: { readonly group: string; readonly name: string },
): boolean {
  if (PACKAGES_KEY.exec(key)?.[1] !== group) return false
  return value === true || (Array.isArray(value) && value.includes(name))
}

/**
 * Reads the live value, and cuts it to its limits.
 * @returns undefined if it is invalid (releases.md 4.1).
 */
export function readMachine(value: unknown): MachineValue | undefined {
  const {
    series,
    name,
    hasCheck,
    hasTrial,
    current,
    replaces,
    previous,
    offered,
    data,
    answer,
    stop,
    floor,
    obeys,
    keptFiles,
  }: Record<string, unknown> = Object(value)

  if (typeof series !== 'string' || !SERIES.test(series) || typeof name !== 'string')
    return undefined

  return {
    series,
    name,
    hasCheck: hasCheck === true,
    hasTrial: hasTrial === true,
    current: readKept(current),
    previous: readKept(previous),
    offered: readKept(offered),
    data: isData(data) ? data : undefined,
    answer: readAnswer(answer),
    stop: readStop(stop),
    ...(replaces !== undefined && { replaces: readAncestry(replaces) }),
    ...(floor !== undefined && { floor: readProof(floor) }),
    ...(Array.isArray(obeys) && { obeys: obeys.filter((one) => typeof one === 'string') }),
    ...(Array.isArray(keptFiles) && {
      keptFiles: keptFiles.filter((one) => typeof one === 'string').slice(0, KEPT_FILES_MAX),
    }),
  }
}

function readKept(value: unknown): KeptVersion | undefined {
  const { at, plain, proof, stage }: Record<string, unknown> = Object(value)
  const own = { ...Object(value), held: 0 }
  const versions = plain === undefined ? own : { ...Object(plain), held: 0, whole: own }
  const offer = readOffer({ ...versions, at, name: '', from: '' })
  if (offer === undefined) return undefined
  const { id, files, bytes, pieces } = offer
  const known = readStage(stage)
  const kept = {
    id,
    at: offer.at,
    files,
    bytes,
    pieces,
    plain: offer.plain,
    ...(known && { stage: known }),
  }
  return proof === undefined ? kept : { ...kept, proof: readProof(proof) }
}

function readAnswer(value: unknown): Answer | undefined {
  const { mark, state, stage, reason, reasonParts, aside }: Record<string, unknown> = Object(value)
  const known = STATES.find((one) => one === state)
  if (!isDeployId(mark) || known === undefined) return undefined
  const { names, count, reason: why }: Record<string, unknown> = Object(aside)
  const hasAside = Array.isArray(names) && Number.isSafeInteger(count)
  const parts = readReasonParts(reasonParts)
  return {
    mark,
    state: known,
    reason: readReason(reason, ANSWER_LENGTH_MAX),
    ...(parts && { reasonParts: parts }),
    stage: readStage(stage),
    aside: hasAside
      ? {
          names: names.slice(0, ASIDE_MAX).flatMap((one) => readReason(one) ?? []),
          count: Number(count),
          reason: readReason(why) ?? '',
        }
      : undefined,
  }
}

function readStop(value: unknown): Stop | undefined {
  const { mark, id, at, reason }: Record<string, unknown> = Object(value)
  if (!isDeployId(mark) || typeof id !== 'string' || id.length !== 64) return undefined
  return typeof at === 'number' ? { mark, id, at, reason: readReason(reason) ?? '' } : undefined
}
