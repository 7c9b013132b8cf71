// Parses /proc/PID/stat, whose fields proc_pid_stat(5) lists.

export interface ProcessStat {
  /** A letter, such as `R` for running, `D` for waiting for the disk, and `Z` for a zombie. */
  readonly state: string
  readonly parent: number
  readonly group: number
  readonly session: number
  readonly threadCount: number
  /** When it started, in ticks since the boot. */
  readonly startTicks: number
}

/** @returns undefined for an empty text, which stands for a process that has ended. */
export function parseProcessStat(text: string): ProcessStat | undefined {
  // The name of the program stands in parentheses, and may contain any character.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  const [state, parent, group, session] = fields
  if (!state) return undefined

  return {
    state,
    parent: Number(parent),
    group: Number(group),
    session: Number(session),
    threadCount: Number(fields[17]),
    startTicks: Number(fields[19]),
  }
}
