// Refuses a deploy that the installed machines would not take, or could not run.
// Spec: facts.md.

import { decodeManifest } from '../../../../protocol/files/files.ts'
import { isInPackages } from '../../../../protocol/updates/project-files.ts'
import { filesOf } from '../../files/hub.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import { emitOfferWarning } from '../../files/warnings.ts'
import { type Scope, UsageError } from '../../kit.ts'
import { ExcludedPaths } from '../excluded-paths.ts'
import { DeployHistory } from './deploy-history.ts'
import { type Installation, installationsOf } from './installations.ts'
import type { FolderSnapshot } from './snapshot.ts'

/**
 * Warns if the machines that are here have only applications of other names.
 * @throws UsageError instead, if no other machine is here or expected.
 */
export function checkName(
  scope: Scope,
  group: string,
  name: string,
  expect: readonly string[] = [],
): void {
  const { lyre } = scope
  const installations = installationsOf(lyre, group)
  const names = new Set(installations.map((one) => one.name))
  if (names.size === 0 || names.has(name)) return
  if (new DeployHistory(filesOf(lyre), group, name).machines.length > 0) return

  const text = `the installed machines of ${group} run ${[...names].join(', ')}, and not ${name}: if this is the same application, give its folder that name`
  const installed = new Set(installations.map(({ peer }) => peer.name))
  const others = [...lyre.peersInGroup(group).map((peer) => peer.name), ...expect]
  if (others.every((one) => installed.has(one))) {
    throw new UsageError(`${text}. To wait for another machine, name it (--expect)`)
  }
  emitOfferWarning(scope, text)
}

/** @throws UsageError if the version lacks a file that a machine runs. */
export function checkPrograms(
  installations: readonly Installation[],
  snapshot: FolderSnapshot,
): void {
  if (installations.length === 0) return
  const { files, links } = decodeManifest(snapshot.manifest)
  const shipped = new Set([...files, ...links].map(({ name }) => name))
  const excluded = new ExcludedPaths(snapshot.facts.exclude)

  for (const { name, programs = [], peer } of installations) {
    // The machine itself may provide a package or an excluded file.
    const missing = programs
      .map((file) => `${name}/${file}`)
      .find((path) => !isWithin(path, shipped) && !isInPackages(path) && !excluded.has(path, false))
    if (missing === undefined) continue
    const advice =
      snapshot.name === name
        ? 'build the project first. If the file has moved, run lyre install with --main or --program'
        : `rename the folder ${snapshot.name} to ${name}`
    throw new UsageError(
      `nothing is deployed, because ${peer.name} runs ${missing}, which this version lacks: ${advice}`,
    )
  }
}
