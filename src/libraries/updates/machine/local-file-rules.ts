// Rules for which local (untracked or modified) entries move to the newly active version. The rest,
// except data, ends up in `aside`.

import type { UpdateState } from '../../../../protocol/updates/update-state.ts'

/**
 * `deploy`: a switch to or back from a deployed version. `share`: to a shared version. `rollback`:
 * back from a shared version.
 */
export type SwitchKind = 'deploy' | 'share' | 'rollback'

/**
 * What happens to each kind of local entry in each kind of switch. The first matching row applies.
 */
export const LOCAL_RULES = {
  /** An entry at a data path, which all versions share. */
  data: { deploy: 'stays', share: 'stays', rollback: 'stays' },
  /** An entry that the publisher could not offer, or one of `moved` in the plan. */
  kept: { deploy: 'moves', share: 'moves', rollback: 'moves' },
  /** An entry whose name the newly active version ships. */
  shadowed: { deploy: 'stays', share: 'stays', rollback: 'stays' },
  /**
   * A cache in a folder that the newly active version lacks. Moving it would create that folder,
   * which Python takes for a package.
   */
  cache: { deploy: 'stays', share: 'stays', rollback: 'stays' },
  /** A shipped file that was changed on the machine. */
  changed: { deploy: 'stays', share: 'moves', rollback: 'stays' },
  /** An entry that existed before the first deploy, a `.env`, or one at an excluded path. */
  carried: { deploy: 'moves', share: 'moves', rollback: 'moves' },
  /** An entry that the application or the operator has added. */
  added: { deploy: 'stays', share: 'moves', rollback: 'moves' },
} as const satisfies Record<string, Record<SwitchKind, 'moves' | 'stays'>>

/** The kind of a local entry, which selects a row of LOCAL_RULES. */
export type EntryKind = keyof typeof LOCAL_RULES

/**
 * The column of LOCAL_RULES for the pending switch. If none is pending, files that a former
 * version's program writes late are treated as in a switch back to the current version.
 */
export function switchKindOf({ pending, current }: UpdateState): SwitchKind {
  if ((pending?.version ?? current)?.release !== undefined) return 'deploy'
  return pending?.kind === 'trial' ? 'share' : 'rollback'
}
