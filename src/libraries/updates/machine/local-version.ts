// Implements installVersion(): installs a local folder as the active version, without a node.

import {
  readAncestry,
  replaces as replacesVersion,
  type VersionMetadata,
} from '../../../../protocol/files/ancestry.ts'
import {
  decodeManifest,
  offerKey,
  seriesOf,
  TITLE_LENGTH_MAX,
} from '../../../../protocol/files/files.ts'
import { DATA_MAX, isData } from '../../../../protocol/files/releases.ts'
import { type Proof, readProof } from '../../../../protocol/files/signatures.ts'
import { areInterchangeable, FACTS_FILE } from '../../../../protocol/updates/facts.ts'
import {
  localVersionOf,
  type UpdateState,
  unlessEmpty,
  type Version,
} from '../../../../protocol/updates/update-state.ts'
import { listOf } from '../../files/display-names.ts'
import { Destination } from '../../files/fetch-destination.ts'
import { explain } from '../../files/fetch-error-messages.ts'
import type { FileStore } from '../../files/file-store.ts'
import { checkGroup } from '../../files/hub.ts'
import type { Schedule } from '../../files/receiving/file-placer.ts'
import { seriesFor } from '../../files/series-id.ts'
import { type Snapshot, SourceReader } from '../../files/source-reader.ts'
import { SourceTree } from '../../files/source-tree.ts'
import { checkType, type Host, type OptionNames, UsageError } from '../../kit.ts'
import { contentDigest } from '../content-digest.ts'
import { dataPathOf } from '../deploy/snapshot.ts'
import { VersionInstaller } from './installer.ts'
import type { PutAside, Update } from './options.ts'
import { factsIn } from './pristine-copies.ts'
import type { Place, VersionSource } from './version-source.ts'
import { rootNameOf, rootNamesIn, VersionStore, type VersionsDisk } from './version-store.ts'

const OTHER_FILES =
  'the signature is for other files, so a rollback cannot return to this version: deploy it once'

/** The options of installVersion(). */
export interface InstallVersionOptions {
  /**
   * The target folder of updates(). The version appears in it under the name of the source folder.
   */
  readonly to: string
  /** The group that is passed to updates() for this folder. */
  readonly group: string
  /** The name under which later versions are deployed. Default: that of the folder. */
  readonly name?: string | undefined
  /**
   * A result of signVersion(). In a network with device keys, a rollback can return only to a
   * signed version.
   */
  readonly signature?: Proof | undefined
  /** Further files or folders in it that all versions share, as in deploy(). */
  readonly data?: readonly string[] | undefined
  /** The `metadata` of earlier offers, which updates() will not take in place of this version. */
  readonly replaces?: readonly VersionMetadata[] | undefined
  /**
   * Starts and tests the version. If it throws, the former version becomes active again, and
   * installVersion() rejects. After a power cut, updates() runs its own trial instead.
   */
  readonly trial?: (() => Promise<void>) | undefined
  /** As in updates(). */
  readonly programGid?: number | undefined
  /** As in updates(). */
  readonly sharePackages?: boolean | undefined
}

/** The names of all options. */
export const INSTALL_OPTIONS: OptionNames<InstallVersionOptions> = {
  to: true,
  group: true,
  name: true,
  signature: true,
  data: true,
  replaces: true,
  trial: true,
  programGid: true,
  sharePackages: true,
}

/** The active version after installVersion(). */
export interface InstalledVersion {
  readonly id: string
  /** False if the machine had these files already. */
  readonly isNew: boolean
  /** The local entries that were in the way or left over, and were moved to a backup folder. */
  readonly putAside: readonly PutAside[]
  /**
   * The steps that have failed without holding up the version, such as the removal of an old one.
   */
  readonly warnings: readonly string[]
}

/** Implements installVersion() on the given disk. */
export async function installFolder(
  tools: VersionsDisk,
  clock: Pick<Host['clock'], 'now' | 'timer'>,
  folder: string,
  options: InstallVersionOptions,
): Promise<InstalledVersion> {
  const { store } = tools
  check(folder, options)
  const proof = readProof(options.signature)
  if (proof === undefined && options.signature !== undefined) {
    throw new UsageError('signature has to be a result of signVersion()')
  }

  const { group, name = store.nameOf(folder).slice(0, TITLE_LENGTH_MAX) } = options
  const to = store.disk.path.resolve(options.to)
  const snapshot = await readFolder(store, folder)
  const fresh = seriesFor(store.hash, `installed\0${name}`)
  const versions =
    (await findRoot(tools, to, name)) ?? new VersionStore(tools, to, rootNameOf(fresh))

  const schedule: Schedule = (ms, callback) => {
    const timer = clock.timer(callback)
    timer.set(clock.now() + ms)
    return () => timer.set(Number.POSITIVE_INFINITY)
  }

  const { programGid, sharePackages } = options
  const putAside: PutAside[] = []
  const context = {
    options: { to, overwrite: true, programGid, sharePackages },
    signal: new AbortController().signal,
    pause: (ms: number) => new Promise<void>((resolve) => schedule(ms, resolve)),
    report(state: Update['state'], _?: Error, entries: readonly PutAside[] = []): void {
      if (state === 'full') throw new UsageError(`the disk of ${to} is full: make room`)
      putAside.push(...entries)
    },
  }
  const installer = new VersionInstaller(context, versions, {
    key: offerKey(fresh, group),
    name,
    from: '',
    failed: [],
  })

  try {
    await installer.open()
    await installer.resumeWithoutTrial()
    const { state } = installer

    const data = await dataPathsOf(store, folder, state, options.data)
    const same = await sameManifest(versions, state, folder, snapshot.manifest)
    const encoded = same ?? snapshot.manifest
    const manifest = decodeManifest(encoded)
    const { replaces = [] } = options
    const version = (same && state.current) ?? {
      ...localVersionOf(state, snapshot.version, replaces),
      proof,
    }

    const fill = async (place: Place): Promise<Uint8Array> => {
      const destination = new Destination(store, {
        ...place,
        folder: place.to,
        id: version.plainId ?? version.id,
        at: version.at,
        manifest,
        overwrite: true,
        delete: false,
        signal: context.signal,
        schedule,
        retryWhileFull: async (act) => void (await act()),
        checkOrder() {},
        onCheck() {},
      })
      await copyPieces(snapshot, destination, folder)
      return encoded
    }

    const key = offerKey(seriesOf(state.key), group)
    const source = { key, name, from: state.from, version, isLocal: true, data, fill }
    await switchTo(installer, { ...source, manifest: async () => manifest }, options.trial)
    if (same) await outrank(installer, version, replaces)
    if (installer.state.key !== key) await installer.amend({ key })

    const warnings = [...versions.root.bestEffort.failures]
    if (proof !== undefined && proof.id !== snapshot.version.id) warnings.push(OTHER_FILES)
    return { id: version.id, isNew: !same, putAside, warnings }
  } catch (error) {
    throw explain(error, { name, to })
  } finally {
    versions.unlock()
  }
}

/** @throws the error of the trial, when the former version is active again. */
async function switchTo(
  installer: VersionInstaller,
  source: VersionSource,
  trial: InstallVersionOptions['trial'],
): Promise<void> {
  if (trial === undefined) return await installer.replace(source, () => {})

  const { key, failed } = installer.state
  let outcome: Promise<void> | undefined
  const start = async (): Promise<void> => await trial()
  const tryVersion = (): Promise<string | undefined> => {
    outcome = start()
    return outcome.then(
      () => undefined,
      () => 'its installation was undone',
    )
  }
  await installer.replace({ ...source, trial: tryVersion }, () => {})

  try {
    // The same files need no switch, so they have had no trial yet.
    await (outcome ?? start())
  } catch (error) {
    // The caller gets the failure, and may try these files again with other settings.
    await installer.amend({ key, failed })
    throw error
  }
}

/** Lets files that were installed already replace the offers that the machine has missed. */
async function outrank(
  installer: VersionInstaller,
  current: Version,
  offers: readonly VersionMetadata[],
): Promise<void> {
  const { id, plainId, signed, proof = signed } = current
  if (offers.every((offer) => offer.id === id || replacesVersion(current, offer))) return
  const local = localVersionOf(installer.state, { id }, offers)
  await installer.amend({ current: { ...local, plainId, proof } })
}

/** @throws UsageError if a path is wrong, or the next deploy could not name them all. */
async function dataPathsOf(
  store: FileStore,
  folder: string,
  { data = [] }: UpdateState,
  typed: readonly string[] = [],
): Promise<readonly string[] | undefined> {
  const paths = await Promise.all(typed.map((path) => dataPathOf(store, folder, path)))
  if (paths.length === 0 || isData([...new Set([...data, ...paths])])) return unlessEmpty(paths)
  throw new UsageError(
    `an application has at most ${DATA_MAX.paths} data paths ("data" in a project file, otherwise --data), with ${DATA_MAX.length} characters together: name their folders`,
  )
}

function isMetadata(version: VersionMetadata | undefined): boolean {
  const { id, at, replaces = {} } = version ?? {}
  return typeof id === 'string' && Number.isSafeInteger(at) && readAncestry(replaces) !== undefined
}

function check(folder: string, options: InstallVersionOptions): void {
  const { to, group, name = 'app', data = [], replaces = [], trial } = options
  if (!Array.isArray(data) || data.some((path) => typeof path !== 'string')) {
    throw new UsageError('data has to be a list of paths')
  }
  if (!Array.isArray(replaces) || !replaces.every(isMetadata)) {
    throw new UsageError('replaces has to be a list with the metadata of offers')
  }
  if (trial !== undefined && typeof trial !== 'function') {
    throw new UsageError('trial has to be a function')
  }

  const texts = { 'the path of a folder': folder, 'the option to': to, 'the option group': group }
  for (const [what, text] of Object.entries(texts)) {
    if (typeof text !== 'string' || text === '')
      throw new UsageError(`installVersion() needs ${what}`)
  }
  checkGroup(group)
  checkType('sharePackages', options.sharePackages, 'boolean')
  if (typeof name !== 'string' || name === '' || name.length > TITLE_LENGTH_MAX) {
    throw new UsageError(`name has to be a string of 1 to ${TITLE_LENGTH_MAX} characters`)
  }
}

/**
 * Reads and hashes a folder.
 * @throws UsageError if any entry cannot be read or installed.
 */
async function readFolder(store: FileStore, folder: string): Promise<Snapshot> {
  const hooks = { onFolder() {}, async onTop() {}, onExcluded() {} }
  const listing = await new SourceTree(store, [folder]).scan(hooks)
  if (listing.get(store.nameOf(folder))?.kind === 'file') {
    throw new UsageError(`${folder} is a file: install the folder that it is in`)
  }
  const sourceReader = new SourceReader(store)
  const snapshot = sourceReader.describe(await sourceReader.read(listing))
  if (snapshot.leftOut.length === 0) return snapshot
  throw new UsageError(
    `${folder} has entries that cannot be installed: ${listOf(snapshot.leftOut)}. Replace or remove them`,
  )
}

/**
 * Finds an application's install root. If there are several, because another series took over, it
 * picks the visible one.
 */
async function findRoot(
  tools: VersionsDisk,
  to: string,
  name: string,
): Promise<VersionStore | undefined> {
  let found: VersionStore | undefined
  for (const root of await rootNamesIn(tools.store.disk, to)) {
    const versions = new VersionStore(tools, to, root)
    const state = await versions.load()
    if (state?.name !== name) continue
    const conflicts = await versions.inTheWay(await versions.namesIn(state.current))
    if (found === undefined || (state.current && conflicts.length === 0)) found = versions
  }
  return found
}

/**
 * The current version's manifest if it equals `manifest`. Dates are ignored, because copying often
 * changes them, and so are the facts that need no restart.
 */
async function sameManifest(
  versions: VersionStore,
  { current }: UpdateState,
  folder: string,
  manifest: Uint8Array,
): Promise<Uint8Array | undefined> {
  const { store } = versions.root
  const stored = current && (await versions.manifestOf(current))
  if (current === undefined || stored === undefined) return undefined
  if (contentDigest(store, stored) === contentDigest(store, manifest)) return stored
  if (contentDigest(store, stored, FACTS_FILE) !== contentDigest(store, manifest, FACTS_FILE))
    return undefined

  const originals = versions.pristineCopies.folderOf(current)
  const kept = await factsIn(store, originals, decodeManifest(stored)).catch(() => undefined)
  const given = await factsIn(store, store.disk.path.dirname(folder), decodeManifest(manifest))
  return kept?.origin && given.origin && areInterchangeable(kept, given) ? stored : undefined
}

async function copyPieces(
  snapshot: Snapshot,
  destination: Destination,
  folder: string,
): Promise<void> {
  try {
    await destination.check()
    const needless = await destination.begin()
    for (let piece = 0; piece < destination.pieces.count; piece++) {
      if (needless.has(piece)) continue
      const content = await snapshot.read(piece)
      if (content === undefined) {
        throw new UsageError(`${folder} has changed while it was read: wait until it is finished`)
      }
      await destination.write(piece, content)
    }
    await destination.end()
  } finally {
    await destination.close()
  }
}
