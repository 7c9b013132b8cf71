// Holds back a version whose settings this machine has missed.
// Spec: facts.md.

import type { InstallationFacts, VersionFacts } from '../../../../protocol/updates/facts.ts'
import { missedSettings } from '../../../../protocol/updates/settings-differences.ts'

/** The version is not at fault, so its rollout goes on. */
export class MissedSettingsError extends Error {}

/** @throws MissedSettingsError */
export function checkSettings(
  facts: VersionFacts,
  machine: string,
  installation: InstallationFacts,
): void {
  const missed = missedSettings(facts, machine, installation)
  if (missed.length === 0) return
  throw new MissedSettingsError(
    `it keeps its code until it has the settings of that version: run lyre deploy, or lyre install ${machine}. It ${missed.join(', ')}`,
  )
}
