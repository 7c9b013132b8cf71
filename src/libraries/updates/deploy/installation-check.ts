// Refuses a deploy that the installed machines would not take, or could not run.
// Spec: facts.md.

import { decodeManifest } from '../../../../protocol/files/files.ts'
import { filesOf } from '../../files/hub.ts'
import { emitOfferWarning } from '../../files/warnings.ts'
import { isExpectedAs, type Scope, UsageError } from '../../kit.ts'
import { missingPrograms } from '../program-files.ts'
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
  const { isEnforced } = filesOf(lyre).signatures
  const isInstalled = (word: string): boolean =>
    installations.some(({ peer }) => isExpectedAs(peer, word, isEnforced))
  const others = [...lyre.peersInGroup(group).map((peer) => peer.name), ...expect]
  if (others.every(isInstalled)) {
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
  const manifest = decodeManifest(snapshot.manifest)

  for (const { name, programs = [], peer } of installations) {
    const [missing] = missingPrograms(manifest, snapshot.facts, name, programs)
    if (missing === undefined) continue
    const advice =
      snapshot.name === name
        ? 'build the project first. If the file has moved, run lyre install with --main or --program'
        : `rename the folder ${snapshot.name} to ${name}`
    throw new UsageError(
      `nothing is deployed, because ${peer.name} runs ${name}/${missing}, which this version lacks: ${advice}`,
    )
  }
}

/** @throws UsageError if the version of a rollback lacks a file that a machine runs. */
export function checkRollback(installations: readonly Installation[], id: string): void {
  const kept = installations.flatMap(({ versions = [] }) => versions.filter((one) => one.id === id))
  const lacking = kept.flatMap(({ lacks }) => lacks)
  const { commit, hasChanges } = kept[0]?.origin ?? {}

  for (const { programs = [], peer } of installations) {
    const missing = programs.find((file) => lacking.includes(file))
    if (missing === undefined) continue
    const source = commit ? `the commit ${commit.slice(0, 10)}` : 'the earlier state of the project'
    const caveat = hasChanges ? '. That version also had changes that were not committed' : ''
    throw new UsageError(
      `nothing has changed, because ${peer.name} runs ${missing}, which the previous version lacks: check out ${source}, and run lyre deploy${caveat}`,
    )
  }
}
