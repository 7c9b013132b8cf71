// Finds the machines whose updater has an earlier Lyre. A deploy brings the programs their new
// Lyre, but only an install replaces the updater.

import { LYRE_VERSION } from '../../base/version.ts'
import { listNames, sanitize } from '../../base/wording.ts'
import type { PeerStatus } from '../../index.ts'
import { findInstallations } from '../../libraries/files/index.ts'
import type { Mesh } from '../laptop/operator.ts'

/** @param install the command that the user has to type. */
export async function warnOfEarlierUpdaters(
  mesh: Mesh,
  app: { readonly group: string; readonly name: string },
  statuses: readonly PeerStatus[],
  install: string,
): Promise<void> {
  const earlier = statuses.filter(isEarlier).map(({ peer }) => peer.uuid)
  if (earlier.length === 0) return

  const { items } = await findInstallations(mesh.lyre, app.group, app.name, { signal: mesh.signal })
  const names = items.flatMap(({ peer }) => (earlier.includes(peer.uuid) ? peer.name : []))
  if (names.length === 0) return

  const subject = `${listNames(names)} ${names.length === 1 ? 'has' : 'have'}`
  mesh.warn(
    sanitize(
      `${subject} an updater of a release before Lyre ${LYRE_VERSION}, which a deploy does not replace: run ${install}`,
    ),
  )
}

function isEarlier({ state, lyreVersion }: PeerStatus): boolean {
  if (lyreVersion === null) return state === 'unknown'
  return lyreVersion.localeCompare(LYRE_VERSION, 'en', { numeric: true }) < 0
}
