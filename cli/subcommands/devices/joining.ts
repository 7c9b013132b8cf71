// Notices a computer that has the project, but not the keys of its machines.

import { commandFor } from '../../../src/fleet/common/typed-commands.ts'
import { readKey } from '../../../src/fleet/laptop/key-file.ts'
import { joiningAdvice } from '../../../src/fleet/plan/key-advice.ts'
import type { Project } from '../../../src/project/model.ts'
import type { KeySettings } from '../../shared/key-flags.ts'

/** For a command that does not look at the machines. Undefined if it has a key, or wants none. */
export function describeMissingKey(project: Project, flags: KeySettings): string | undefined {
  const [machine] = project.machines
  if (readKey(flags) || flags.open || machine === undefined) return undefined
  return `this computer has no key, so it cannot see installed machines. If they are new, run ${commandFor(project, 'install')}\n${joiningAdvice(project, machine)}`
}
