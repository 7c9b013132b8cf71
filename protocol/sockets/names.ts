// The names of sockets, and the live values that announce them.
// Spec: names.md.

import { utf8 } from '../base/bytes.ts'
import { SocketError } from './errors.ts'

/** The key prefix of all announcements. */
export const NAME_PREFIX = 'lyre/zeromq/'
const NAME_BYTES_MAX = 200

/** Where a socket with a name listens. */
export interface Announcement {
  readonly port: number
  /** Its type, such as `PULL`, if the value includes it. */
  readonly type?: string
}

/**
 * Reads what follows `lyre://`. Port 0 lets the system choose.
 * @throws SocketError (names.md 1.1).
 */
export function parseName(path: string, use: 'bind' | 'connect'): { name: string; port: number } {
  const [, name, digits] = /^([^:*\s\p{C}]+)(?::(\*|\d{1,5}))?$/u.exec(path) ?? []
  const port = Number(digits) || 0
  if (name === undefined || utf8(name).length > NAME_BYTES_MAX || port > 0xffff) {
    const rule = `A name has 1 to ${NAME_BYTES_MAX} bytes, and no spaces, : or *`
    throw new SocketError('EINVAL', `${rule}. In bind(), :PORT may follow it`)
  }
  if (use === 'connect' && digits !== undefined) {
    throw new SocketError('EINVAL', `connect() takes no port: use lyre://${name}`)
  }
  return { name, port }
}

/**
 * The key for a further socket of a node with this name (names.md 2.1).
 * @param isTaken whether the node has a value with a key.
 */
export function freeKeyOf(name: string, isTaken: (key: string) => boolean): string {
  let key = NAME_PREFIX + name
  for (let count = 2; isTaken(key); count++) key = `${NAME_PREFIX}${name}:${count}`
  return key
}

/** Whether a value with this key announces a socket with this name. */
export function isKeyOf(name: string, key: string): boolean {
  return key === NAME_PREFIX + name || key.startsWith(`${NAME_PREFIX}${name}:`)
}

/** Undefined if the value has no port (names.md 2.2). */
export function readAnnouncement(value: unknown): Announcement | undefined {
  const { port, type } = Object(value)
  if (!Number.isInteger(port) || port < 1 || port > 0xffff) return undefined
  return typeof type === 'string' && /^[A-Z]{1,8}$/.test(type) ? { port, type } : { port }
}
