// Finds the installed machines of a project in the network.

import type { Installation } from '../../libraries/files/index.ts'
import { findInstallations } from '../../libraries/files/index.ts'
import type { Project } from '../../project/model.ts'
import type { Mesh } from './operator.ts'

const POLL_MS = 200

/**
 * Finds the machines that have the application.
 * @param waitMs how long to wait for missing machines.
 * @param timeoutMs how long to wait for the answers of nodes that are here.
 * @param isComplete ends the wait. Default: all machines of the project are there.
 */
export async function findMachines(
  { lyre, network, signal, pause }: Mesh,
  { group, name, machines }: Project,
  waitMs = 0,
  timeoutMs?: number,
  isComplete = (all: readonly Installation[]): boolean =>
    machines.every((one) => all.some(({ peer }) => peer.name === one.name)),
): Promise<readonly Installation[]> {
  const endAt = network.now + waitMs
  for (;;) {
    const { items } = await findInstallations(lyre, group, name, { signal, timeoutMs })
    if (isComplete(items) || network.now >= endAt) return items
    await pause(POLL_MS)
  }
}
