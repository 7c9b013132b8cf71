// Finds the installed machines of a project in the network.

import type { Installation } from '../../libraries/files/index.ts'
import { findInstallations } from '../../libraries/files/index.ts'
import type { Project } from '../../project/model.ts'
import type { Mesh } from './operator.ts'

const POLL_MS = 200
/** After an update, a machine has this time to scan its code, and to withdraw an old report. */
const RESCAN_MS = 5_000

/**
 * Finds the machines that have the application.
 * @param waitMs how long to wait for missing machines.
 * @param timeoutMs how long to wait for the answers of nodes that are here.
 */
export async function findMachines(
  { lyre, network, signal, pause }: Mesh,
  { group, name, machines }: Project,
  waitMs = 0,
  timeoutMs?: number,
): Promise<readonly Installation[]> {
  const endAt = network.now + waitMs
  for (;;) {
    const { items } = await findInstallations(lyre, group, name, { signal, timeoutMs })
    const isComplete = machines.every((one) => items.some(({ peer }) => peer.name === one.name))
    if (isComplete || network.now >= endAt) return items
    await pause(POLL_MS)
  }
}

/** Says on which machines of the project somebody has changed the code by hand. */
export async function findManualChanges(
  { lyre, network, signal, pause }: Mesh,
  { machines }: Project,
): Promise<string[]> {
  const watch = lyre.watchStatus()
  const list = (): string[] =>
    watch
      .list()
      .filter(({ peer }) => machines.some(({ name }) => name === peer.name))
      .flatMap(({ peer, problems }) =>
        problems.flatMap(({ code, text }) =>
          code === 'update-replaced' ? `on ${peer.name}, ${text}` : [],
        ),
      )

  try {
    await lyre.synced({ signal })
    const endAt = network.now + RESCAN_MS
    while (list().length > 0 && network.now < endAt) await pause(POLL_MS)
    return list()
  } finally {
    watch.close()
  }
}
