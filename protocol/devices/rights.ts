// The rights that a role can have, and the built-in roles, which cannot be granted.
// Spec: device.md 7.

import { matches } from '../base/glob-patterns.ts'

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

/** A new list gives these rights to everyone, for the pattern `*`. */
export const DEFAULT_RIGHTS: readonly Right[] = ['set', 'shout', 'append']

/** Whether one of the rules allows a right for a name. */
export function covers(rules: readonly Rule[], right: string, name: string): boolean {
  for (const rule of rules) if (rule.right === right && matches(rule.pattern, name)) return true
  return false
}
