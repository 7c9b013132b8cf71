/**
 * Shares files with a group, and deploys them to machines.
 * @module lyre/files
 */

import { FILES_CHANNEL } from '../../../protocol/files/files.ts'
import type { Proof } from '../../../protocol/files/signatures.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { sha256 } from '../../host/system/hash.ts'
import { systemHost } from '../../host/system/index.ts'
import { systemPlatform } from '../../host/system/platform.ts'
import type { Closable } from '../kit.ts'
import {
  checkNode,
  closable,
  copyOptions,
  type FindOptions,
  type Found,
  type List,
  type Lyre,
  listsOf,
  refuseUnknownOptions,
  UsageError,
} from '../kit.ts'
import { runDeploy } from '../updates/deploy/deploy.ts'
import { withFolderName } from '../updates/deploy/folder-name.ts'
import { type Installation, searchInstallations } from '../updates/deploy/installations.ts'
import {
  DEPLOY_OPTIONS,
  type DeployOptions,
  ROLLOUT_OPTIONS,
  type Rollout,
  type RolloutOptions,
} from '../updates/deploy/options.ts'
import { listContents, type VersionEntry } from '../updates/deploy/version-listing.ts'
import {
  SIGN_OPTIONS,
  type SignVersionOptions,
  signFolder,
} from '../updates/deploy/version-signing.ts'
import {
  INSTALL_OPTIONS,
  type InstalledVersion,
  type InstallVersionOptions,
  installFolder,
} from '../updates/machine/local-version.ts'
import type { UpdateOptions } from '../updates/machine/options.ts'
import { Updates } from '../updates/machine/updates.ts'
import { createStore, type FileStore } from './file-store.ts'
import { filesOf } from './hub.ts'
import { FolderKeeper } from './kept/folder-keeper.ts'
import {
  checkKeepFolderOptions,
  KEEP_FOLDER_OPTIONS,
  type KeepFolderOptions,
} from './kept/options.ts'
import type { Offer } from './offer.ts'
import { knownOffers, PRIVATE, watchOffers } from './offer-watcher.ts'
import { PUBLISH_OPTIONS, type PublishOptions, Share } from './share.ts'

export type { ReasonParts } from '../../../protocol/base/trial-failure.ts'
export type { Ancestry, VersionMetadata } from '../../../protocol/files/ancestry.ts'
export type { Attributes, FileEntry, LeftOutEntry } from '../../../protocol/files/files.ts'
export type { FailedEntry, FleetState } from '../../../protocol/files/fleet.ts'
export type { AsideSummary, MachineState } from '../../../protocol/files/machine-status.ts'
export type { Stage } from '../../../protocol/files/releases.ts'
export type { Proof } from '../../../protocol/files/signatures.ts'
export type {
  CrashFacts,
  InstallationFacts,
  KeptVersionFacts,
  RunFacts,
  SettingsFacts,
  VersionFacts,
  VersionOrigin,
} from '../../../protocol/updates/facts.ts'
export type { NativePackage, Platform } from '../../../protocol/updates/native-packages.ts'
export type { Installation } from '../updates/deploy/installations.ts'
export {
  type DeployOptions,
  type Rollout,
  RolloutError,
  type RolloutMachine,
  type RolloutOptions,
} from '../updates/deploy/options.ts'
export type { VersionEntry } from '../updates/deploy/version-listing.ts'
export type { SignVersionOptions } from '../updates/deploy/version-signing.ts'
export type { InstalledVersion, InstallVersionOptions } from '../updates/machine/local-version.ts'
export type { PutAside, Trial, Update, UpdateOptions } from '../updates/machine/options.ts'
export { Updates } from '../updates/machine/updates.ts'
export { IncompleteFetchError, OfferEndedError } from './errors.ts'
export type { FetchProgress } from './fetch.ts'
export type { FleetFailure, FleetMember } from './fleet-view.ts'
export type { FolderVersion, KeepFolderOptions } from './kept/options.ts'
export { type FetchedFile, type FetchOptions, Offer, type ReadFileOptions } from './offer.ts'
export type { Holder } from './served-version.ts'
export { type PublishOptions, Share } from './share.ts'
export type { ReadProgress } from './source-reader.ts'

/**
 * Offers files and folders to a group, also to peers that join it later. This node joins the group.
 * @param group the group's name, or a peer. An offer to a peer is hidden from other nodes, and the
 *   peer gets it from privateOffers().
 * @returns after all files were read once.
 * @throws UsageError if a path is missing, nothing can be offered, a folder has secrets, or the
 *   node is started and its device lacks the right `share`; the signal's reason.
 */
export async function publish(
  lyre: Lyre,
  group: string | Pick<Peer, 'uuid'>,
  paths: readonly string[],
  options: PublishOptions = {},
): Promise<Share> {
  checkNode(lyre, 'publish()')
  if (typeof Object(paths)[Symbol.iterator] !== 'function' || typeof paths === 'string') {
    throw new UsageError("publish() takes a list of paths, such as ['photos']")
  }
  refuseUnknownOptions('publish()', options, PUBLISH_OPTIONS)
  const share = new Share(storeOf(lyre), lyre, {
    ...copyOptions(options, PUBLISH_OPTIONS),
    group: typeof group === 'string' ? group : filesOf(lyre).groupWith(group),
    paths,
  })
  await share.open()
  return share
}

/**
 * Keeps a folder like an offer: fetches each new version, and offers the last one again after a
 * restart, so that machines which were off get it. This node joins the group. If a fetch fails, the
 * node emits a `warning`, and tries again later.
 * @returns `close` ends this.
 * @throws UsageError if an option is wrong.
 */
export function keepFolder(lyre: Lyre, group: string, options: KeepFolderOptions): Closable {
  checkNode(lyre, 'keepFolder()')
  refuseUnknownOptions('keepFolder()', options, KEEP_FOLDER_OPTIONS)
  const copy = copyOptions(options ?? {}, KEEP_FOLDER_OPTIONS)
  checkKeepFolderOptions(copy)
  const keeper = new FolderKeeper(storeOf(lyre), lyre, group, copy)
  return closable(() => keeper.close())
}

/**
 * Calls `handler` for each offer in a group, also for those that are there already, and for each
 * new version. This node joins the group. If the handler fails, the node emits a `warning`.
 * @returns `close` ends the calls.
 */
export function offers(lyre: Lyre, group: string, handler: (offer: Offer) => unknown): Closable {
  checkNode(lyre, 'offers()')
  return watchOffers(storeOf(lyre), lyre, group, handler)
}

/**
 * Like offers(), for the files that peers offer to this node alone. `offer.peers` has only the
 * publisher.
 */
export function privateOffers(lyre: Lyre, handler: (offer: Offer) => unknown): Closable {
  checkNode(lyre, 'privateOffers()')
  return watchOffers(storeOf(lyre), lyre, PRIVATE, handler)
}

/**
 * The latest version of each offer in this node's groups, including its own offers. It joins no
 * group. The offers of peers arrive a moment after the first call. Use findOffers() to wait for
 * them.
 */
export function listOffers(lyre: Lyre): Offer[] {
  checkNode(lyre, 'listOffers()')
  return listsOf(lyre).snapshot(offerList(lyre))
}

/**
 * Like listOffers(), but waits until all nodes have answered. The result names those that have not.
 * @throws as `lyre.synced()` does.
 */
export function findOffers(lyre: Lyre, options: FindOptions = {}): Promise<Found<Offer>> {
  checkNode(lyre, 'findOffers()')
  return listsOf(lyre).find(offerList(lyre), options)
}

function offerList(lyre: Lyre): List<Offer> {
  return {
    snapshotName: 'listOffers()',
    findName: 'findOffers()',
    channel: FILES_CHANNEL,
    read: () => knownOffers(storeOf(lyre), lyre),
  }
}

/**
 * Keeps a folder at the latest version of the offers in a group. A version becomes visible
 * atomically once it is complete, and the previous one is kept. This node joins the group. A trial
 * that a crash has interrupted is repeated at once.
 * @throws UsageError if an option is wrong, or the network is not sealed.
 */
export function updates(lyre: Lyre, group: string, options: UpdateOptions): Updates {
  checkNode(lyre, 'updates()')
  const store = storeOf(lyre)
  const host = store.disk === systemHost.disk ? systemHost : lyre.host
  const platform = host === systemHost ? systemPlatform : undefined
  return new Updates({ store, storage: host.storage, platform }, lyre, group, options)
}

/**
 * Installs a local folder as the active version in the target folder of updates(), without a
 * network. Data, local files and the previous version are kept. Peers do not get the version. Any
 * deploy that the machine has not had yet replaces it, unless `replaces` names that deploy.
 * @returns when the version would survive a power cut. After a cut, the next call or updates()
 *   finishes the switch.
 * @throws UsageError if an option is wrong, the folder cannot be read completely or has addons for
 *   other machines, the disk is full, or a running updates() has locked the target folder.
 */
export async function installVersion(
  folder: string,
  options: InstallVersionOptions,
): Promise<InstalledVersion> {
  refuseUnknownOptions('installVersion()', options, INSTALL_OPTIONS)
  const { disk, storage, clock } = systemHost
  const tools = { store: createStore(disk, sha256), storage, platform: systemPlatform }
  return await installFolder(tools, clock, folder, copyOptions(options ?? {}, INSTALL_OPTIONS))
}

/**
 * Deploys the current content of a folder to the machines of a group that run updates(): to one
 * machine first, and then in batches. A failure stops the rollout. This node joins the group.
 * @returns when all machines have the version.
 * @throws RolloutError if a machine lacks it; UsageError if an option is wrong, the folder has
 *   entries that cannot be sent, or secrets in an open network, this device lacks the right
 *   `update`, or another deploy is under way; TimeoutError if the group stays empty, or the node
 *   stops; the signal's reason.
 */
export async function deploy(
  lyre: Lyre,
  group: string,
  folder: string,
  options: DeployOptions = {},
): Promise<Rollout> {
  checkNode(lyre, 'deploy()')
  refuseUnknownOptions('deploy()', options, DEPLOY_OPTIONS)
  if (typeof folder !== 'string' || folder === '')
    throw new UsageError('deploy() needs the path of a folder')
  return await runDeploy(withFolderName(storeOf(lyre), folder, options.folderName), lyre, {
    ...copyOptions(options, DEPLOY_OPTIONS),
    group,
    folder,
  })
}

/**
 * Like deploy(), but rolls back to the version that the machines ran before the latest one, using
 * the files that they have kept.
 * @throws as deploy() does; UsageError if no machine has that version.
 */
export async function deployBack(
  lyre: Lyre,
  group: string,
  options: RolloutOptions = {},
): Promise<Rollout> {
  checkNode(lyre, 'deployBack()')
  refuseUnknownOptions('deployBack()', options, ROLLOUT_OPTIONS)
  return await runDeploy(storeOf(lyre), lyre, {
    ...copyOptions(options, ROLLOUT_OPTIONS),
    group,
    folder: undefined,
  })
}

/**
 * Finds the machines of a group on which an application is installed. Those that announce no
 * installation, as with `lyre fetch --packages`, have only `name` and `peer`. This node joins the
 * group.
 * @throws as `lyre.synced()` does.
 */
export function findInstallations(
  lyre: Lyre,
  group: string,
  name: string,
  options: FindOptions = {},
): Promise<Found<Installation>> {
  checkNode(lyre, 'findInstallations()')
  return searchInstallations(lyre, { group, name }, options)
}

/**
 * Lists the entries that deploy() would send with the option `packages`. They are sorted by name,
 * so a folder precedes its entries.
 * @throws UsageError if the folder has entries that cannot be sent, or a package is not installed;
 *   the signal's reason.
 */
export async function listVersion(
  folder: string,
  options: Pick<DeployOptions, 'exclude' | 'facts' | 'signal'> = {},
): Promise<VersionEntry[]> {
  refuseUnknownOptions('listVersion()', options, { exclude: true, facts: true, signal: true })
  if (typeof folder !== 'string' || folder === '')
    throw new UsageError('listVersion() needs the path of a folder')
  return await listContents(createStore(systemHost.disk, sha256), folder, options)
}

/**
 * Signs the entries of listVersion() with the device key of this node, for the option `signature`
 * of installVersion(). This node joins the group.
 * @returns undefined in a network without device keys.
 * @throws as listVersion(); UsageError if the node does not run.
 */
export async function signVersion(
  lyre: Lyre,
  group: string,
  folder: string,
  options: SignVersionOptions = {},
): Promise<Proof | undefined> {
  refuseUnknownOptions('signVersion()', options, SIGN_OPTIONS)
  if (typeof folder !== 'string' || folder === '')
    throw new UsageError('signVersion() needs the path of a folder')
  const order = { ...copyOptions(options, SIGN_OPTIONS), group, folder }
  return await signFolder(withFolderName(storeOf(lyre), folder, order.folderName), lyre, order)
}

/** Falls back to this machine's disk if the node's host has none. */
function storeOf(lyre: Lyre): FileStore {
  return createStore(lyre.host.disk === undefined ? systemHost.disk : lyre.disk, sha256)
}
