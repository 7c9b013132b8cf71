// Adds the file of facts to a version, and names the updaters that are too old to obey it.
// Spec: facts.md.

import { utf8 } from '../../../../protocol/base/bytes.ts'
import { parentOf } from '../../../../protocol/files/file-names.ts'
import {
  encodeFacts,
  FACTS_FILE,
  readFacts,
  statedFacts,
  type VersionFacts,
} from '../../../../protocol/updates/facts.ts'
import { innerName, isEnvFile, isInPackages } from '../../../../protocol/updates/project-files.ts'
import type { FileStore } from '../../files/file-store.ts'
import type { MachineRecord } from '../../files/machine-registry.ts'
import { isWithin } from '../../files/receiving/name-checks.ts'
import type { Listing } from '../../files/source-tree.ts'
import { UsageError } from '../../kit.ts'

/** What each fact asks of an updater. The words follow "is too old to". */
const DUTIES: Readonly<Record<keyof VersionFacts, string>> = {
  exclude: "keep the machine's own files at excluded paths",
  private: 'hide private files from other users',
  ignored: 'keep git-ignored files when a later version lacks them',
  withoutNode: 'judge a program by its node',
  native: 'use native packages that are built on the machine',
  optionalAddons: 'accept an optional addon if that is for another processor',
  origin: 'tell which commit it runs',
  needs: 'hold back code whose settings it has missed',
}

/**
 * Returns the listing with the file of facts. A folder that was copied from a machine may have
 * such a file already, which never travels.
 * @param top the name of the version's top folder.
 */
export function withFacts(listing: Listing, top: string, facts: VersionFacts = {}): Listing {
  const name = `${top}/${FACTS_FILE}`
  const all = new Map(listing)
  all.delete(name)

  const text = encodeFacts(facts)
  if (text === undefined) return all
  const attributes = { bytes: utf8(text).length, mode: 0o644, modifiedAt: 0 }
  return all.set(name, { name, path: '', kind: 'file', ...attributes, version: text, text })
}

/**
 * Adds the outermost entries that other users of this computer cannot read to the fact `private`.
 * Windows has no modes, so there each `.env` counts.
 * @param own the entries of the folder, with their modes on the disk.
 */
export function withPrivate(
  store: FileStore,
  own: Listing,
  facts: VersionFacts = {},
): VersionFacts {
  const hasModes = store.disk.path.sep === '/'
  const names = new Set(facts.private)
  for (const { name, kind, mode } of own.values()) {
    if (kind === 'link' || !name.includes('/') || isInPackages(name)) continue
    if (hasModes ? (mode & 0o004) === 0 : isEnvFile(name)) names.add(innerName(name))
  }
  return { ...facts, private: [...names].filter((name) => !isWithin(parentOf(name), names)).sort() }
}

/** One warning for each fact that some of the machines would ignore. */
export function oldUpdaterWarnings(
  machines: readonly MachineRecord[],
  facts: VersionFacts,
): string[] {
  return statedFacts(facts).flatMap((fact) => {
    const old = machines.filter(({ value }) => !value.obeys?.includes(fact))
    if (old.length === 0) return []
    const names = old.map(({ peer }) => peer.name).sort()
    return `the updater of ${names.join(', ')} is too old to ${DUTIES[fact]}: run lyre install there again`
  })
}

/** @throws UsageError if a fact is unknown or malformed. */
export function checkFacts(facts: VersionFacts = {}): void {
  if (typeof facts !== 'object' || facts === null) throw new UsageError('facts is an object')
  const valid = readFacts(facts)
  for (const [name, value] of Object.entries(facts)) {
    if (value === undefined || Object.hasOwn(valid, name)) continue
    throw new UsageError(`facts.${name} is unknown, or has the wrong type`)
  }
}
