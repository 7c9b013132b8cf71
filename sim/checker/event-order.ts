// The order of the events about one peer: `enter`, any others, `exit`, with each change of a group
// once (harmony.md 3.4).

/**
 * The rule that an event breaks, or undefined.
 * @param groups those of the peer before the event; undefined if it is not between its enter and
 *   its exit.
 */
export function orderBrokenBy(
  { type, group = '' }: { readonly type: string; readonly group?: string },
  groups: ReadonlySet<string> | undefined,
): string | undefined {
  if (type === 'enter') return groups === undefined ? undefined : 'an exit before the next enter'
  if (groups === undefined) return 'events only between enter and exit'
  if (type === 'join' && groups.has(group)) return 'one join of a group'
  if (type === 'leave' && !groups.has(group)) return 'a join before a leave'
  return undefined
}
