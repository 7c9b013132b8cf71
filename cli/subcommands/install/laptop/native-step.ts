// The step of an installation in which the machine's npm installs native packages.

import type { NativePlan } from '../../../../src/libraries/files/index.ts'
import type { Target } from './ssh.ts'

/** The line that announces the step, if npm has to run. */
export function describeBuilds({ missing }: NativePlan): string[] {
  if (missing.length === 0) return []
  const ids = missing.map(({ name, version }) => `${name}@${version}`).join(', ')
  return [
    `build the native addons of ${ids} with the machine's npm, which runs their install scripts as root. This can take many minutes`,
  ]
}

/**
 * @returns warnings.
 * @throws Error whose first line names the command that helps.
 */
export async function buildOn(target: Target, { facts, missing }: NativePlan): Promise<string[]> {
  const needed = facts.native?.map(({ id }) => id) ?? []
  return needed.length === 0 ? [] : await target.build(missing, needed)
}
