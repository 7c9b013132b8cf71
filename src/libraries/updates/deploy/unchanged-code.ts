// Recognizes a deploy that has nothing to bring. The id of a version cannot show that, because a
// build gives the same bytes new dates. Spec: facts.md.

import { groupOfChannel } from '../../../../protocol/channels/channels.ts'
import { FILES_CHANNEL } from '../../../../protocol/files/files.ts'
import type { FileStore } from '../../files/file-store.ts'
import { filesOf } from '../../files/hub.ts'
import { awaitAnswers, type Scope } from '../../kit.ts'
import { fingerprintOf } from '../content-digest.ts'
import type { DeployHistory } from './deploy-history.ts'
import { installationsOf } from './installations.ts'
import type { Rollout, RolloutMachine } from './options.ts'
import { isCalled } from './rollout-table.ts'
import type { FolderSnapshot } from './snapshot.ts'

interface Order {
  readonly group: string
  readonly expect?: readonly string[] | undefined
  readonly snapshot: FolderSnapshot
}

/**
 * Whether each node that would take an offer has the code of a project, and no update has a
 * problem.
 */
export async function isUpToDate(
  store: FileStore,
  scope: Scope,
  { name, machines }: DeployHistory,
  { group, expect = [], snapshot }: Order,
): Promise<boolean> {
  const { lyre } = scope
  const { manifest, facts, data, notData } = snapshot
  if (facts.origin === undefined || notData.length > 0) return false

  const fingerprint = fingerprintOf(store, manifest, facts)
  const installations = installationsOf(lyre, group)
  const own = installations.filter((one) => one.name === name)
  const hasCode = own.every(({ versions }) => versions?.[0]?.fingerprint === fingerprint)
  const hasData = machines.every(({ value }) => data.every((path) => value.data?.includes(path)))
  if (own.length === 0 || own.length !== machines.length || !hasCode || !hasData) return false

  const { isEnforced } = filesOf(lyre).signatures
  const members = new Set(lyre.peersInGroup(group).map(({ uuid }) => uuid))
  const isWhole =
    expect.every((word) => own.some(({ peer }) => isCalled(peer, word, isEnforced))) &&
    lyre
      .peersInGroup(groupOfChannel(FILES_CHANNEL))
      .every(
        ({ uuid }) => !members.has(uuid) || installations.some(({ peer }) => peer.uuid === uuid),
      )
  if (!isWhole) return false

  // An updater names the application as the subject of all that is wrong with its updates.
  const watch = lyre.watchStatus()
  try {
    await awaitAnswers(lyre, group, scope.signal)
    const updaters = watch
      .list()
      .filter(({ peer }) => own.some((one) => one.peer.uuid === peer.uuid))
    return updaters.every(
      ({ state, problems }) => state === 'known' && !problems.some((one) => one.subject === name),
    )
  } finally {
    watch.close()
  }
}

/** The result of a deploy after which each machine keeps its version. */
export function rolloutWithoutOffer(history: DeployHistory, data: readonly string[]): Rollout {
  const records = history.machines.toSorted((one, other) =>
    one.peer.name < other.peer.name ? -1 : 1,
  )
  const machines = records.map(
    ({ peer, value }): RolloutMachine => ({
      peer,
      isHere: true,
      state: 'done',
      version: value.current?.id,
      progress: 1,
      reason: undefined,
      isStaged: true,
      hasCheck: value.hasCheck,
      putAside: undefined,
    }),
  )

  const { id = '', files = 0, bytes = 0 } = records[0]?.value.current ?? {}
  const { name } = history
  return { id, name, files, bytes, data, stage: 'open', machines, missing: [], isUnchanged: true }
}
