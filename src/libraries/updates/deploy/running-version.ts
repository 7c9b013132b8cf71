// Recognizes that a folder is the version that runs, so that a deploy restarts no program for
// another commit, another sender, or the settings of another machine. Spec: facts.md 4.3.

import {
  areInterchangeable,
  FACTS_FILE,
  type KeptVersionFacts,
  type VersionFacts,
} from '../../../../protocol/updates/facts.ts'
import { missedSettings } from '../../../../protocol/updates/settings-differences.ts'
import type { FileStore } from '../../files/file-store.ts'
import { contentDigest } from '../content-digest.ts'
import type { Installation } from './installations.ts'
import type { FolderSnapshot } from './snapshot.ts'

/** @param take reads the folder again, with other facts. */
export async function preferRunning(
  store: FileStore,
  own: FolderSnapshot,
  installations: readonly Installation[],
  take: (changes: VersionFacts) => Promise<FolderSnapshot>,
): Promise<FolderSnapshot> {
  if (own.facts.origin === undefined) return own
  const content = contentDigest(store, own.manifest, FACTS_FILE)
  const runnersOf = (id: string): Installation[] =>
    installations.filter(({ versions }) => versions?.[0]?.id === id)
  const [running] = installations
    .flatMap(({ versions }) => versions?.[0] ?? [])
    .filter((one) => one.content === content && one.id !== own.version.id)
    .sort((one, other) => runnersOf(other.id).length - runnersOf(one.id).length)
  if (running?.origin === undefined) return own
  const runners = runnersOf(running.id)
  if (runners.length < runnersOf(own.version.id).length) return own

  const facts = {
    ...own.facts,
    origin: running.origin,
    needs: needsOf(running, runners, own.facts),
  }
  const holdsBack = (one: Installation): boolean =>
    !runners.includes(one) && missedSettings(facts, one.peer.name, one).length > 0
  if (!areInterchangeable(facts, own.facts) || installations.some(holdsBack)) return own

  const again = await take(facts)
  return again.version.id === running.id ? again : own
}

/** Each machine tells only its own entry. The id shows whether the others are still the same. */
function needsOf(
  { machines }: KeptVersionFacts,
  runners: readonly Installation[],
  { needs = {} }: VersionFacts,
): VersionFacts['needs'] {
  const known = new Map([
    ...Object.entries(needs),
    ...runners.map(({ peer, versions }) => [peer.name, versions?.[0]?.needs] as const),
  ])
  return machines && Object.fromEntries(machines.map((name) => [name, known.get(name) ?? {}]))
}
