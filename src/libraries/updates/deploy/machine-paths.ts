// Leaves the paths that belong to the machines out of a deploy, and warns of missing files.
// Spec: facts.md.

import { decodeManifest } from '../../../../protocol/files/files.ts'
import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import type { MachineRecord } from '../../files/machine-registry.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import { ExcludedPaths } from '../excluded-paths.ts'
import type { Installation } from './installations.ts'
import type { FolderSnapshot } from './snapshot.ts'
import { keptFileWarning } from './version-review.ts'

/** The patterns that some machines have in common. Their order matters, because of `!`. */
export interface Exclusion {
  readonly patterns: readonly string[]
  readonly peers: readonly Peer[]
}

/** The different lists of patterns that the machines exclude. */
export function exclusionsOf(installations: readonly Installation[]): Exclusion[] {
  const exclusions = new Map<string, Exclusion>()
  for (const { exclude: patterns = [], peer } of installations) {
    if (patterns.length === 0) continue
    const key = JSON.stringify(patterns)
    exclusions.set(key, { patterns, peers: [...(exclusions.get(key)?.peers ?? []), peer] })
  }
  return [...exclusions.values()]
}

/** Whether `stated` has all of these patterns, and makes no further exception with `!`. */
export function isCovered({ patterns }: Exclusion, stated: readonly string[]): boolean {
  return (
    patterns.every((pattern) => stated.includes(pattern)) &&
    stated.every((pattern) => !pattern.startsWith('!') || patterns.includes(pattern))
  )
}

/** Says what stays out of the deploy, and how to undo that. */
export function describeExclusion({ patterns, peers }: Exclusion): string {
  return `leaving out ${patterns.join(', ')}, which lyre install has excluded on ${namesOf(peers)}. To undo that, run lyre install with other patterns ("exclude" in a project file, otherwise --exclude, or --exclude= for none)`
}

/** Warns of each file that machines keep from their version, and that this one lacks. */
export function keptFileWarnings(
  machines: readonly MachineRecord[],
  { manifest, facts }: FolderSnapshot,
  data: readonly string[],
): string[] {
  const names = new Set(machines.flatMap(({ value }) => value.keptFiles ?? []))
  if (names.size === 0) return []
  const { files, links } = decodeManifest(manifest)
  for (const { name } of [...files, ...links]) names.delete(name)

  const excluded = new ExcludedPaths(facts.exclude)
  const shared = new Set(data.map((path) => path.replace(/\/$/, '')))
  return [...names].flatMap((name) => {
    if (excluded.has(name, false) || isWithin(name, shared)) return []
    const keepers = machines.filter(({ value }) => value.keptFiles?.includes(name))
    return keptFileWarning(name, namesOf(keepers.map(({ peer }) => peer)))
  })
}

function namesOf(peers: readonly Peer[]): string {
  return peers
    .map(({ name }) => name)
    .sort()
    .join(', ')
}
