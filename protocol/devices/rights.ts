// The rights that a role can have, and the roles that no grant gives.
// Spec: device.md 7.

/** All rights. */
export const RIGHTS = [
  'call',
  'serve',
  'set',
  'shout',
  'append',
  'keep',
  'write',
  'lead',
  'share',
  'update',
  'bind',
  'connect',
  'join',
] as const

/** Something that a device may do. */
export type Right = (typeof RIGHTS)[number]

/** Allows one right for the names that match a pattern, in which `*` stands for any text. */
export interface Rule {
  /** Later versions may add rights. */
  readonly right: string
  readonly pattern: string
}

/** The role of the machines that sign the list. It has all rights. */
export const OWNER = 'owner'
/** The role of all nodes that are let in. */
export const EVERYONE = 'everyone'
/** The role of nodes that have only the network key. */
export const KEY_ONLY = 'key-only'

/** Whether a name matches a pattern. It takes linear time for each `*`. */
export function matches(pattern: string, name: string): boolean {
  if (pattern === '*' || pattern === name) return true
  if (!pattern.includes('*')) return false
  const [first = '', ...others] = pattern.split('*')
  const last = others.pop() ?? ''
  if (!name.startsWith(first)) return false
  let at = first.length
  for (const part of others) {
    const found = name.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return name.length - last.length >= at && name.endsWith(last)
}

/** Whether one of the rules allows a right for a name. */
export function covers(rules: readonly Rule[], right: string, name: string): boolean {
  for (const rule of rules) if (rule.right === right && matches(rule.pattern, name)) return true
  return false
}
