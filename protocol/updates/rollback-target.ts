// Chooses the version to which a rollback returns.
// Spec: releases.md.

import type { OfferValue } from '../files/files.ts'
import type { KeptVersion, MachineValue } from '../files/machine-status.ts'

/** The versions that a machine announces. */
export type MachineVersions = Pick<MachineValue, 'current' | 'previous' | 'offered' | 'stop'>

/**
 * The rollback target: the last version that the fleet ran before the latest, even if the latest
 * reached no machine (releases.md 4.3).
 * @param offers supply the stages that an earlier release has not stored on the machines.
 * @returns undefined if no machine can serve it.
 */
export function rollbackOf(
  machines: readonly MachineVersions[],
  offers: readonly Pick<OfferValue, 'id' | 'release'>[],
  contents: ReadonlyMap<string | undefined, string> = new Map(),
): KeptVersion | undefined {
  const latest = latestOf(
    machines.flatMap(({ current, offered, stop }) =>
      [current ?? [], offered ?? [], stop ?? []].flat(),
    ),
  )

  const all = machines.flatMap(({ current, previous }) => [current ?? [], previous ?? []].flat())
  const latestFiles = all.filter(({ id }) => id === latest?.id).map(filesOf)
  // A machine that was installed with the files of the latest version has them under another id,
  // because their dates differ.
  const isCopy = (version: KeptVersion): boolean =>
    version.stage === undefined && latestFiles.includes(filesOf(version))
  const contentOf = (id: string | undefined): string | undefined => contents.get(id) ?? id
  const kept = all.filter((one) => contentOf(one.id) !== contentOf(latest?.id) && !isCopy(one))

  const stages = [
    ...kept,
    ...offers.map(({ id, release }) => ({ id, stage: release?.stage ?? 'open' })),
  ].filter(({ stage }) => stage !== undefined)
  const countOf = ({ id }: KeptVersion): number =>
    machines.filter(({ current, previous }) => id === current?.id || id === previous?.id).length
  const hasSpread = (version: KeptVersion): boolean =>
    stages.some(({ id, stage }) => id === version.id && stage === 'open') ||
    countOf(version) === Math.max(2, machines.length)

  const guesses = kept
    .filter((version) => !stages.some(({ id }) => id === version.id))
    .sort((one, other) => countOf(other) - countOf(one) || one.at - other.at)
  const chosen = latestOf(kept.filter(hasSpread)) ?? guesses[0]
  return kept.find(({ id, files }) => id === chosen?.id && files > 0)
}

/** Identifies the names and contents of a version's files, without their dates and modes. */
function filesOf({ id, plain }: KeptVersion): string {
  return plain?.id ?? id
}

/** The item with the highest `at`. */
export function latestOf<One extends { readonly at: number }>(
  all: readonly One[],
): One | undefined {
  return all.toSorted((one, other) => other.at - one.at)[0]
}
