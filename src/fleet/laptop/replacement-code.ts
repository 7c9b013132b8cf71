// Warns before a new SD card gets other code than the rest of the project runs.

import { sanitize } from '../../base/wording.ts'
import { withFolderName } from '../../libraries/updates/deploy/folder-name.ts'
import { installedContentOf } from '../../libraries/updates/deploy/version-listing.ts'
import { localStore } from '../common/versions.ts'
import { isReplacement } from '../plan/replacements.ts'
import { describeCodeOn } from '../plan/running-code.ts'
import { compareWithRest } from '../verdict/same-code.ts'
import type { Look, Run } from './run.ts'

export async function warnOfOtherCode({ wanted, operator }: Run, look: Look): Promise<void> {
  const { app, folder, project, order, machines } = wanted
  const replacements = look.machines.filter((one) => isReplacement(order, look.membership, one))
  const rest = look.installations
    .filter(({ peer }) => project?.machines.some(({ name }) => name === peer.name))
    .filter(({ peer }) => !machines.some(({ name }) => name === peer.name))
    .map((one) => ({ ...one, version: null }))
  if (rest.length === 0) return

  for (const { machine, findings, version } of replacements) {
    if (version === undefined || version instanceof Error) continue
    const { facts } = version
    const store = withFolderName(localStore(), folder, app)
    const options = { facts, exclude: facts.exclude, signal: operator.signal }
    const planned = {
      version: 'planned',
      versions: [],
      content: await installedContentOf(store, folder, options),
      platform: findings.native.platform,
      builds: facts.native?.map(({ id }) => id) ?? [],
    }

    const sameness = compareWithRest(planned, rest)
    if (sameness === 'same') continue
    const what =
      sameness === 'different'
        ? 'other code than the rest'
        : 'code that cannot be compared with that of the rest'
    operator.warn(
      sanitize(
        `${machine.name} is about to get ${what}: ${describeCodeOn(rest)}. Install it from a checkout with their code, or deploy yours to all afterwards`,
      ),
    )
  }
}
