// Which local (untracked or modified) entries move to the version that becomes active. The others, except data, end up in `aside`.

import type { UpdateState } from '../../../../protocol/files/update-state.ts'

/**
 * `deploy`: to a deployed version, or back from one. `share`: to a version from a share. `rollback`: back from a version from a share.
 */
export type SwitchKind = 'deploy' | 'share' | 'rollback'

/** The first row that fits an entry counts. */
export const LOCAL_RULES = {
  /** It is at a data path, which all versions share. */
  data: { deploy: 'stays', share: 'stays', rollback: 'stays' },
  /** The publisher could not offer it, or it is a shipped database that was changed. */
  kept: { deploy: 'moves', share: 'moves', rollback: 'moves' },
  /** The other version ships its name. */
  shadowed: { deploy: 'stays', share: 'stays', rollback: 'stays' },
  /** A cache in a folder that the other version lacks. Python would take that folder for the package. */
  cache: { deploy: 'stays', share: 'stays', rollback: 'stays' },
  /** A shipped file that was changed on the machine. */
  changed: { deploy: 'stays', share: 'moves', rollback: 'stays' },
  /** It was there before the first deploy. */
  carried: { deploy: 'moves', share: 'moves', rollback: 'moves' },
  /** The application or the operator has added it. */
  added: { deploy: 'stays', share: 'moves', rollback: 'moves' },
} as const satisfies Record<string, Record<SwitchKind, 'moves' | 'stays'>>

/** A row of the rules. */
export type EntryKind = keyof typeof LOCAL_RULES

/**
 * The column of the rules for the pending switch. Files that a former program writes after the switch are treated as in a
 * switch back to the current version.
 */
export function switchKindOf({ pending, current }: UpdateState): SwitchKind {
  if ((pending?.version ?? current)?.release !== undefined) return 'deploy'
  return pending?.kind === 'trial' ? 'share' : 'rollback'
}
