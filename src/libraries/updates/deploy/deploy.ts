// Prepares a release: from a folder, or from the version that the machines had before.
// Spec: releases.md.

import { bytesToUuid } from '../../../../protocol/base/bytes.ts'
import { offerKey, TITLE_LENGTH_MAX } from '../../../../protocol/files/files.ts'
import { FLEET_SUBSCRIPTION } from '../../../../protocol/files/fleet.ts'
import type { KeptVersion } from '../../../../protocol/files/machine-status.ts'
import { PROBATION_MS, ROLLBACK_PREFIX } from '../../../../protocol/files/releases.ts'
import type { FileStore } from '../../files/file-store.ts'
import { filesOf } from '../../files/hub.ts'
import { usualSeries } from '../../files/series-id.ts'
import { SourceReader } from '../../files/source-reader.ts'
import { emitOfferWarning } from '../../files/warnings.ts'
import { awaitAnswers, isOn, type Lyre, pause, Scope, TimeoutError, UsageError } from '../../kit.ts'
import { dataOf } from './data-paths.ts'
import { DeployHistory } from './deploy-history.ts'
import { Deployment, type DeploymentOptions, WAIT_MS } from './deployment.ts'
import { snapshotForFleet } from './fleet-snapshot.ts'
import { checkRollback } from './installation-check.ts'
import { type Installation, installationsOf, trustedAmong } from './installations.ts'
import { keptFileWarnings } from './machine-paths.ts'
import { checkOptions, type DeployOptions, type Rollout } from './options.ts'
import { type FolderSnapshot, takeSnapshot } from './snapshot.ts'
import { isUpToDate, rolloutWithoutOffer } from './unchanged-code.ts'

const POLL_MS = 100

/** What to deploy. */
export interface DeployOrder extends DeployOptions, DeploymentOptions {
  readonly group: string
  /** The folder to deploy. Undefined for a rollback to the previous version. */
  readonly folder: string | undefined
  /** The id of the version that a rollback restores in place of the previous one. */
  readonly backTo?: string | undefined
  /** Whether a machine of the project is off, and should get the version from the others later. */
  readonly hasAbsent?: boolean | undefined
  /** Called with the machines that will restart their programs. It rejects to prevent that. */
  readonly beforeOffer?: ((machines: readonly Installation[]) => Promise<void>) | undefined
}

/** Implements deploy() and deployBack() on the given `store`. */
export async function runDeploy(
  store: FileStore,
  lyre: Lyre,
  order: DeployOrder,
): Promise<Rollout> {
  checkOptions(order)
  const { group, folder, probationMs = PROBATION_MS } = order
  const hub = filesOf(lyre)
  hub.join(group)

  const scope = Scope.overRestarts(lyre, order.signal)
  scope.on(lyre, 'stop', () => scope.end(new TimeoutError('this node stopped during the deploy')))
  scope.own(lyre.want(FLEET_SUBSCRIPTION))

  return await scope.run(async () => {
    const { signal } = scope
    const sourceReader = new SourceReader(store)
    await scope.started('deploy() needs a node that runs')
    await awaitAnswers(lyre, group, signal)
    signal.throwIfAborted()

    const refusesSecrets = !lyre.isSealed && !isOn(order.allowSecrets)
    const source = { ...order, refusesSecrets }
    let early: FolderSnapshot | undefined
    if (lyre.peersInGroup(group).length === 0) {
      // Read the folder before the long wait, in which the user may change it.
      if (folder !== undefined)
        early = await takeSnapshot(store, sourceReader, { ...source, folder, signal })
      await awaitMembers(scope, order)
    }

    const name = chooseName(store, lyre, order)
    const snapshot =
      folder === undefined
        ? undefined
        : await snapshotForFleet(store, sourceReader, scope, { ...source, folder, name, early })
    const history = new DeployHistory(hub, group, name, order.expect)
    history.refuseRival()
    const warn = (text: string): void => emitOfferWarning(scope, text)
    const paths = dataOf(history, snapshot, warn)
    if (snapshot !== undefined)
      keptFileWarnings(history.machines, snapshot, paths.data).forEach(warn)

    const version = snapshot?.version ?? chooseRollback(lyre, history, order)
    const installations = installationsOf(lyre, group, name)
    const others = installations.filter(({ versions }) => versions?.[0]?.id !== version.id)
    const isUnchanged =
      snapshot !== undefined && (await isUpToDate(store, scope, history, { ...order, snapshot }))
    if (isUnchanged && !isWorthOffering(history, order, others.length === 0)) {
      const rollout = rolloutWithoutOffer(history, paths.data)
      order.onRollout?.(rollout)
      return rollout
    }
    await order.beforeOffer?.(others)

    const release = {
      mark: `${snapshot ? '' : ROLLBACK_PREFIX}${bytesToUuid(lyre.randomBytes(16))}`.slice(0, 16),
      ...paths,
      probationMs,
      stage: 'staged',
    } as const
    const value = {
      ...version,
      name,
      from: lyre.name.slice(0, TITLE_LENGTH_MAX),
      at: Math.max(0, lyre.clock.wall()),
      source: true,
      held: snapshot ? version.pieces : 0,
      full: false,
      release,
      turn: [],
    }

    const content = {
      key: history.keys[0] ?? offerKey(usualSeries(lyre, store.hash, name), group),
      group,
      value: history.supersede(value),
      read: snapshot?.read,
      manifest: snapshot?.manifest ?? new Uint8Array(),
      release: store.release,
      isUnchanged: isUnchanged && others.length === 0,
    }

    // Warnings are emitted in a later turn, and have to come before the rollout.
    await new Promise<void>((resolve) => lyre.clock.defer(resolve))
    signal.throwIfAborted()
    return await new Deployment(scope, hub, content, order).run()
  })
}

/**
 * An offer of unchanged code restores missing files, and lets machines pass the version on, which
 * they cannot after an install.
 * @param isFree false if machines run it under another id, so that it would restart their programs.
 */
function isWorthOffering(
  { machines }: DeployHistory,
  order: DeployOrder,
  isFree: boolean,
): boolean {
  const isPassedOn = machines.some(({ value }) => value.current?.stage === 'open')
  return isFree || (order.hasAbsent === true && !isPassedOn)
}

/** @throws UsageError if there is no single name, or this node may not update it. */
function chooseName(
  store: FileStore,
  lyre: Lyre,
  { name: given, folder, group }: DeployOrder,
): string {
  const hub = filesOf(lyre)
  const name =
    given ??
    (folder && store.nameOf(folder).slice(0, TITLE_LENGTH_MAX)) ??
    DeployHistory.onlyNameIn(hub, group)
  const refusal = hub.signatures.ownRefusal('update', name)
  if (refusal !== undefined) throw new UsageError(`${name} cannot be deployed: ${refusal}`)
  return name
}

/** @throws UsageError if no machine has the previous version, or one could not run it. */
function chooseRollback(
  lyre: Lyre,
  history: DeployHistory,
  { group, expect, backTo }: DeployOrder,
): KeptVersion {
  if (backTo !== undefined) return history.kept(backTo)
  const installations = trustedAmong(lyre, installationsOf(lyre, group, history.name), expect)
  const version = history.previous(installations.flatMap(({ versions = [] }) => versions))
  checkRollback(installations, version.id)
  return version
}

/**
 * Waits until the group has a member, and all members have reported their state.
 * @throws TimeoutError; the signal's reason.
 */
async function awaitMembers(
  { lyre, signal }: Scope,
  { group, waitMs = WAIT_MS }: DeployOrder,
): Promise<void> {
  const { clock } = lyre
  const lateAt = clock.now() + waitMs
  const hasMember = (): boolean => lyre.peersInGroup(group).length > 0
  for (;;) {
    if (hasMember()) await awaitAnswers(lyre, group, signal)
    signal.throwIfAborted()
    if (hasMember()) return
    if (clock.now() >= lateAt) {
      throw new TimeoutError(
        `no machine is in the group ${group}: start lyre fetch there, or wait longer (--wait)`,
      )
    }
    await pause(clock, POLL_MS, signal)
  }
}
