// The default name of a person, and the identity that a person keeps when the name changes.

import { mkdtempSync, rmSync } from 'node:fs'
import { hostname, tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { sanitize } from '../../src/base/wording.ts'
import type { NodeSettings } from './flags.ts'

/**
 * Length limit for the user part and for the host part of the default name, because a node name has
 * at most 255 bytes.
 */
const PART_LENGTH_MAX = 31

/** `ada@laptop`: the user and the first label of the host name. */
export function defaultName(
  user: string | undefined = userName(),
  host: string = hostname(),
): string {
  const [label = ''] = host.split('.')
  const parts = [user ?? '', label].map((part) =>
    sanitize(part.trim().replaceAll('\n', ''), PART_LENGTH_MAX),
  )
  return parts.filter((part) => part !== '').join('@') || 'somebody'
}

/** A container may run as a user id that has no name. */
function userName(): string | undefined {
  try {
    return userInfo().username
  } catch {
    const { USER, USERNAME } = process.env
    return USER ?? USERNAME
  }
}

/**
 * Gives a node without a state folder a temporary one, which is deleted at exit. The folder
 * provides a stable id, by which peers recognize the person after a change of name. If no folder
 * can be created, peers see one person leave and another one enter.
 */
export function withIdentity(settings: NodeSettings): NodeSettings {
  if (settings.state !== undefined) return settings
  try {
    const state = mkdtempSync(join(tmpdir(), 'lyre-chat-'))
    process.on('exit', () => rmSync(state, { recursive: true, force: true }))
    return { ...settings, state, allowVolatile: true }
  } catch {
    return settings
  }
}
