// The extra metadata of a release, which is a version that `deploy` has published.
// Spec: releases.md.

import { isSafeName } from './file-names.ts'
import { shorten } from './shortened-text.ts'

/**
 * The most data paths in a release, and their maximum total length. Limited because each holder
 * repeats them in a live value.
 */
export const DATA_MAX = { paths: 32, length: 2_048 }
/** How many machines a rollout can let update at the same time. */
export const TURN_MAX = 64
/** The default probation: how long the health check has to keep succeeding after an update. */
export const PROBATION_MS = 30_000
/** The longest delay that setTimeout() accepts. */
export const PROBATION_MS_MAX = 2 ** 31 - 1
/** How the deploy id of a rollback begins. It has no files of its own, and the id is signed. */
export const ROLLBACK_PREFIX = 'bacbac'
const REASON_LENGTH_MAX = 300
const DEPLOY_ID = /^[\da-f]{16}$/
/** In the order in which they follow each other. */
const STAGES: readonly Stage[] = ['staged', 'open', 'stopped']

/**
 * `staged`: only machines whose turn it is take the version. `open`: all do. `stopped`: it has
 * failed somewhere, and none does.
 */
export type Stage = 'staged' | 'open' | 'stopped'

/** One deploy of a version. */
export interface Release {
  /** The id of the deploy, which distinguishes deploys of the same files. */
  readonly mark: string
  /**
   * The application's data paths, in the form of manifest names. The manifest need not list them. A
   * folder ends with `/`.
   */
  readonly data: readonly string[]
  /**
   * Paths that were declared as data by mistake. A machine keeps all its other data paths, even if
   * `data` lacks them.
   */
  readonly notData?: readonly string[] | undefined
  /** How long the check has to succeed after the trial. */
  readonly probationMs: number
  readonly stage: Stage
  /** A human-readable reason for the stage `stopped`. */
  readonly reason?: string | undefined
}

/** Whether a value is a valid deploy id (`mark`). */
export function isDeployId(value: unknown): value is string {
  return typeof value === 'string' && DEPLOY_ID.test(value)
}

/** Reads a reason string from a peer, and shortens it. */
export function readReason(value: unknown, lengthMax = REASON_LENGTH_MAX): string | undefined {
  return typeof value === 'string' ? shorten(value, lengthMax) : undefined
}

/** @returns undefined if the value is not a stage. */
export function readStage(value: unknown): Stage | undefined {
  return STAGES.find((one) => one === value)
}

/** Whether one stage comes after another. */
export function isLaterStage(one: Stage, other: Stage): boolean {
  return STAGES.indexOf(one) > STAGES.indexOf(other)
}

/** @returns undefined if the value is not a valid release (releases.md 3.1). */
export function readRelease(value: unknown): Release | undefined {
  const { mark, data, notData, probationMs, stage, reason }: Record<string, unknown> = Object(value)
  const known = readStage(stage)
  if (!isDeployId(mark) || known === undefined || !isData(data)) return undefined
  if (typeof probationMs !== 'number' || !(probationMs >= 0 && probationMs <= PROBATION_MS_MAX)) {
    return undefined
  }
  const release = { mark, data, ...(isData(notData) && { notData }), probationMs, stage: known }
  return known === 'stopped' ? { ...release, reason: readReason(reason) ?? '' } : release
}

/** Returns whichever of two reports about one release has the later stage (releases.md 3.3). */
export function laterOf(one: Release, other: Release | undefined): Release {
  return other && isLaterStage(other.stage, one.stage) ? other : one
}

/**
 * Whether a value is a list of data paths within the limits. Each path must be inside a top-level
 * folder.
 */
export function isData(value: unknown): value is string[] {
  const isPath = (path: unknown): boolean =>
    typeof path === 'string' && /\/./.test(path) && isSafeName(path.replace(/\/$/, ''))
  return (
    Array.isArray(value) &&
    value.length <= DATA_MAX.paths &&
    value.every(isPath) &&
    value.join('').length <= DATA_MAX.length
  )
}
