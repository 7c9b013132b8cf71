// Recognizes that a folder is the version that runs, so that a deploy restarts no program for
// another commit, another sender, a new build, or the settings of another machine. Spec:
// facts.md 4.3.

import {
  areInterchangeable,
  FACTS_FILE,
  type KeptVersionFacts,
  type VersionFacts,
} from '../../../../protocol/updates/facts.ts'
import { missedSettings } from '../../../../protocol/updates/settings-differences.ts'
import type { FileStore } from '../../files/file-store.ts'
import { filesOf } from '../../files/hub.ts'
import { internalsOfOffer, Offer } from '../../files/offer.ts'
import { Scope, TimeoutError } from '../../kit.ts'
import { contentDigest } from '../content-digest.ts'
import type { Installation } from './installations.ts'
import type { FileDates, FolderSnapshot } from './snapshot.ts'

/** Asking for dates only saves restarts, so it must not hold up a deploy. */
const DATES_MS = 10_000

/** @param take reads the folder again, with other facts and dates. */
export async function preferRunning(
  store: FileStore,
  scope: Scope,
  own: FolderSnapshot,
  installations: readonly Installation[],
  take: (changes: VersionFacts, dates?: FileDates) => Promise<FolderSnapshot>,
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

  const again = await take(facts, await fetchDates(store, scope, running.id))
  return again.version.id === running.id ? again : own
}

/** @returns undefined if no machine offers the version, as after an install. */
async function fetchDates(
  store: FileStore,
  { lyre, signal }: Scope,
  id: string,
): Promise<FileDates | undefined> {
  const hub = filesOf(lyre)
  const [offered] = hub
    .keys()
    .flatMap((key) => hub.versions(key).flatMap((value) => (value.id === id ? { key, value } : [])))
  if (offered === undefined) return undefined

  const scope = Scope.overRestarts(lyre, signal)
  scope.after(DATES_MS, () => scope.end(new TimeoutError('no machine has sent its manifest')))
  const listing = scope.run(() =>
    internalsOfOffer(new Offer(store, hub, offered)).manifest(scope.signal),
  )
  const manifest = await listing.catch(() => undefined)
  signal.throwIfAborted()
  return manifest && new Map(manifest.files.map(({ name, modifiedAt }) => [name, modifiedAt]))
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
