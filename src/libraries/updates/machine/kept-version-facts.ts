// Reads what an installed machine tells its peers about the versions that it keeps.
// Spec: facts.md.

import { decodeManifest } from '../../../../protocol/files/files.ts'
import {
  FACTS_FILE,
  type InstallationFacts,
  type KeptVersionFacts,
} from '../../../../protocol/updates/facts.ts'
import { missedSettings } from '../../../../protocol/updates/settings-differences.ts'
import type { UpdateState, Version } from '../../../../protocol/updates/update-state.ts'
import { contentDigest, fingerprintOf } from '../content-digest.ts'
import { missingPrograms } from '../program-files.ts'
import { factsIn } from './pristine-copies.ts'
import type { VersionStore } from './version-store.ts'

export type KeptFacts = Pick<InstallationFacts, 'content' | 'versions'>

export async function readKeptFacts(
  { root: { store }, pristineCopies }: VersionStore,
  { current, previous }: UpdateState,
  machine: string,
  installation: InstallationFacts,
): Promise<KeptFacts> {
  const versions: KeptVersionFacts[] = []
  let programs: string[] | undefined

  for (const version of [current, previous]) {
    const encoded = version && (await pristineCopies.readManifest(version))
    if (version === undefined || encoded === undefined) break
    const manifest = decodeManifest(encoded)
    const facts = await factsIn(store, pristineCopies.folderOf(version), manifest)

    // The programs of the other machines count too, because a new card keeps no previous version.
    programs ??= [installation, ...Object.values(facts.needs ?? {})].flatMap(
      (one) => one.programs ?? [],
    )
    versions.push({
      id: version.id,
      content: contentDigest(store, encoded, FACTS_FILE),
      fingerprint: fingerprintOf(store, encoded, facts),
      ...(facts.origin && { origin: facts.origin }),
      ...(facts.needs &&
        version === current && {
          machines: Object.keys(facts.needs),
          needs: new Map(Object.entries(facts.needs)).get(machine),
        }),
      lacks: missingPrograms(
        manifest,
        facts,
        installation.name,
        [...new Set(programs)].filter(Boolean),
      ),
      differences: missedSettings(facts, machine, installation),
    })
  }
  return versions[0] ? { content: versions[0].content, versions } : {}
}

/** Whether a version of a project brings the files of the former one again (facts.md). */
export async function isRepetition(
  { root: { store }, pristineCopies }: VersionStore,
  version: Version,
  former: Version,
): Promise<boolean> {
  const encoded = await pristineCopies.readManifest(version)
  if (encoded === undefined) return false
  const { origin } = await factsIn(store, pristineCopies.folderOf(version), decodeManifest(encoded))
  const before = origin && (await pristineCopies.readManifest(former))
  return (
    before !== undefined &&
    contentDigest(store, before, FACTS_FILE) === contentDigest(store, encoded, FACTS_FILE)
  )
}
