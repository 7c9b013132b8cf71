// Adds the file of facts to a version, and names the updaters that are too old to obey it.
// Spec: facts.md.

import { utf8 } from '../../../../protocol/base/bytes.ts'
import { PIECE_BYTES } from '../../../../protocol/files/files.ts'
import {
  encodeFacts,
  FACTS_FILE,
  readFacts,
  statedFacts,
  type VersionFacts,
} from '../../../../protocol/updates/facts.ts'
import type { MachineRecord } from '../../files/machine-registry.ts'
import type { Listing } from '../../files/source-tree.ts'
import { UsageError } from '../../kit.ts'

/** What each fact asks of an updater. The words follow "is too old to". */
const DUTIES: Readonly<Record<keyof VersionFacts, string>> = {
  exclude: "keep the machine's own files at excluded paths",
  native: 'use native packages that are built on the machine',
  optionalAddons: 'accept an optional addon if that is for another processor',
}

/**
 * Returns the listing with the file of facts. A folder that was copied from a machine may have
 * such a file already, which never travels.
 * @param top the name of the version's top folder.
 * @throws UsageError if a fact is unknown or malformed.
 */
export function withFacts(listing: Listing, top: string, facts: VersionFacts = {}): Listing {
  checkFacts(facts)
  const name = `${top}/${FACTS_FILE}`
  const all = new Map(listing)
  all.delete(name)

  const text = encodeFacts(facts)
  if (text === undefined) return all
  const attributes = { bytes: utf8(text).length, mode: 0o644, modifiedAt: 0 }
  if (attributes.bytes > PIECE_BYTES) {
    throw new UsageError(`the facts of a version have at most ${PIECE_BYTES} bytes`)
  }
  return all.set(name, { name, path: '', kind: 'file', ...attributes, version: text, text })
}

/** One warning for each fact that some of the machines would ignore (facts.md 1.4). */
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

function checkFacts(facts: VersionFacts): void {
  if (typeof facts !== 'object' || facts === null) throw new UsageError('facts is an object')
  const valid = readFacts(facts)
  for (const [name, value] of Object.entries(facts)) {
    if (value === undefined || Object.hasOwn(valid, name)) continue
    throw new UsageError(`facts.${name} is unknown, or has the wrong type`)
  }
}
