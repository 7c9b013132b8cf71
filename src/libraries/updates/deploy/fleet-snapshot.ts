// Reads a folder as the machines need it: with its packages, and without their own paths.
// Spec: facts.md.

import { asksForPackages } from '../../../../protocol/files/machine-status.ts'
import type { VersionFacts } from '../../../../protocol/updates/facts.ts'
import type { FileStore } from '../../files/file-store.ts'
import { filesOf } from '../../files/hub.ts'
import type { SourceReader } from '../../files/source-reader.ts'
import { SourceTree } from '../../files/source-tree.ts'
import { emitOfferWarning } from '../../files/warnings.ts'
import { knownValues, type Scope } from '../../kit.ts'
import { DeployHistory } from './deploy-history.ts'
import { checkName, checkPrograms } from './installation-check.ts'
import { installationsOf, trustedAmong } from './installations.ts'
import { describeExclusion, type Exclusion, exclusionsOf, isCovered } from './machine-paths.ts'
import { checkNativePackages } from './native-check.ts'
import type { DeployOptions } from './options.ts'
import { preferRunning } from './running-version.ts'
import { type FileDates, type FolderSnapshot, takeSnapshot } from './snapshot.ts'
import { oldUpdaterWarnings } from './version-facts.ts'

interface Order extends DeployOptions {
  readonly group: string
  readonly name: string
  readonly folder: string
  readonly refusesSecrets: boolean
  /** A snapshot from before the machines were known. It is used if they ask for nothing. */
  readonly early: FolderSnapshot | undefined
}

/**
 * Takes the snapshot for the machines that are here, and emits its warnings.
 * @throws UsageError
 */
export async function snapshotForFleet(
  store: FileStore,
  sourceReader: SourceReader,
  scope: Scope,
  order: Order,
): Promise<FolderSnapshot> {
  const { lyre, signal } = scope
  const { group, name, expect } = order
  checkName(scope, group, name, expect)
  const installations = trustedAmong(lyre, installationsOf(lyre, group, name), expect)
  for (const { peer, ...facts } of installations) order.onInstallation?.(facts, peer)

  const exclusions = exclusionsOf(installations)
  const stated = await statedPatterns(store, { ...order, signal }, exclusions)
  const machinePaths = [
    ...stated,
    ...exclusions.flatMap((one) => (isCovered(one, stated) ? [] : one.patterns)),
  ]
  const exclude = [...(order.exclude ?? []), ...machinePaths]

  const asking = knownValues(lyre)
    .filter(({ key, value }) => asksForPackages(key, value, order))
    .map(({ peer }) => peer)
  const packages = order.packages ?? (asking.length > 0 || undefined)
  const native = packages && (await checkNativePackages(store, scope, { ...order, exclude }))
  const facts = { ...order.facts, ...native, exclude: machinePaths }
  const early = packages || machinePaths.length > 0 ? undefined : order.early
  const take = (changes: VersionFacts, dates?: FileDates): Promise<FolderSnapshot> =>
    takeSnapshot(store, sourceReader, {
      ...order,
      exclude,
      packages,
      facts: { ...facts, ...changes },
      dates,
      signal,
    })
  const snapshot = await preferRunning(store, scope, early ?? (await take({})), installations, take)
  checkPrograms(installations, snapshot)

  const { machines } = new DeployHistory(filesOf(lyre), group, name)
  const unexpected = exclusions.filter(({ patterns }) =>
    patterns.some((pattern) => !stated.includes(pattern)),
  )
  const warnings = [
    ...unexpected.map(describeExclusion),
    ...snapshot.warnings,
    ...oldUpdaterWarnings(machines, snapshot.facts),
  ]
  for (const warning of warnings) emitOfferWarning(scope, warning)
  return snapshot
}

/** The deploy's own fact `exclude`, spelled as an installation saves it: `app/key` is `/key`. */
async function statedPatterns(
  store: FileStore,
  { folder, facts, signal }: Order,
  exclusions: readonly Exclusion[],
): Promise<readonly string[]> {
  const typed = facts?.exclude ?? []
  // The conversion costs a scan, and most projects need none.
  if (typed.length === 0 || exclusions.every((one) => isCovered(one, typed))) return typed
  const tree = new SourceTree(store, [folder], typed)
  await tree.list(signal)
  return tree.portablePatterns()
}
