// The commands that `lyre pipe` and browsers give to a node, as JSON.
// The format is documented in docs/reference/pipe.md.

import { type Lyre, type Peer, UsageError, type ValueOptions } from '../index.ts'
import { hasDevices } from '../libraries/devices/has-devices.ts'
import { devices } from '../libraries/devices/index.ts'
import {
  ANY,
  BOOLEAN,
  type Command,
  DURATION,
  type Field,
  NAME,
  type Shape,
  TEXT,
  TRUE,
} from './command-schemas.ts'
import { contentFromJson, type JsonLine, peerValueToJson, valueFromJson } from './event-lines.ts'

/** The result of a command. `stop`: the caller has to stop the node. */
export type CommandReply = JsonLine | 'stop' | undefined

const PEER_COUNT: Field = (value) => {
  if (Number.isInteger(value) && Number(value) >= 0) return value
  throw new UsageError('count has to be an integer from 0')
}
const KEY_OR_ALL: Field = (value, key) => (value === true ? '' : TEXT(value, key))
const MESSAGE = { content: contentFromJson, value: ANY }

/** The commands of runCommand(). */
export const NODE_COMMANDS: Readonly<Record<string, Shape>> = {
  join: { needed: { join: TEXT } },
  leave: { needed: { leave: TEXT } },
  shout: { needed: { shout: TEXT }, optional: MESSAGE },
  whisper: { needed: { whisper: TEXT }, optional: MESSAGE },
  set: {
    needed: { set: TEXT },
    optional: { value: ANY, group: TEXT, keepMs: DURATION, ageMs: DURATION },
  },
  values: { needed: { values: KEY_OR_ALL } },
  waitForPeers: {
    needed: { waitForPeers: PEER_COUNT },
    optional: { group: NAME, timeoutMs: DURATION, visitors: BOOLEAN },
  },
  peers: { needed: { peers: TRUE } },
  diagnostics: { needed: { diagnostics: TRUE } },
  stop: { needed: { stop: TRUE } },
}

/**
 * Executes one of NODE_COMMANDS.
 * @throws UsageError if the node refuses it; TimeoutError if its peers do not come.
 */
export function runCommand(
  lyre: Lyre,
  command: Command,
  signal: AbortSignal,
): CommandReply | Promise<CommandReply> {
  if (command.type !== 'waitForPeers') return execute(lyre, command)
  return waitForPeers(lyre, command.fields, signal)
}

async function waitForPeers(
  lyre: Lyre,
  { waitForPeers: count, group, timeoutMs, visitors }: JsonLine,
  signal: AbortSignal,
): Promise<CommandReply> {
  const options = { group, timeoutMs, visitors, signal } as Parameters<Lyre['waitForPeers']>[1]
  try {
    const peers = await lyre.waitForPeers(count as number, options)
    return { reply: 'waitForPeers', peers }
  } catch (error) {
    if (signal.aborted) return 'stop'
    throw error
  }
}

function execute(lyre: Lyre, { type, fields }: Command): CommandReply {
  const object = fields[type] as string

  switch (type) {
    case 'join':
      lyre.join(object)
      return undefined
    case 'leave':
      lyre.leave(object)
      return undefined
    case 'shout':
      return { reply: type, group: object, count: lyre.shout(object, contentOf(type, fields)) }
    case 'whisper':
      return whisper(lyre, object, contentOf(type, fields))
    case 'set':
      return void runSet(lyre, fields)
    case 'values':
      return { reply: type, values: lyre.values(object || undefined).map(peerValueToJson) }
    case 'peers':
      return { reply: type, peers: lyre.peers() }
    case 'diagnostics':
      return { reply: type, diagnostics: lyre.diagnostics() }
    default:
      return 'stop'
  }
}

/** A value becomes one frame of JSON, as a typed group sends it. */
function contentOf(type: string, { content, value }: JsonLine): (string | Uint8Array)[] {
  if ((content === undefined) === (value === undefined))
    throw new UsageError(`${type} needs content or value, and not both`)
  return (content as (string | Uint8Array)[] | undefined) ?? [JSON.stringify(value)]
}

/** Executes the command `set` on a node, or on its typed values. */
export function runSet(target: Pick<Lyre, 'set'>, { set: key, value, ...rest }: JsonLine): void {
  const { group, keepMs, ageMs } = rest as ValueOptions
  target.set(key as string, valueFromJson(value), { group, keepMs, ageMs })
}

/**
 * Sends a whisper. If the peer is not here, the count is 0, as in the API. If several peers have
 * the name, it is an error.
 */
function whisper(lyre: Lyre, to: string, content: (string | Uint8Array)[]): JsonLine {
  const peers = peersOf(lyre, to)
  const [peer, ...others] = peers
  if (others.length > 0) {
    const uuids = peers.map(({ uuid }) => uuid).join(', ')
    throw new UsageError(`${peers.length} peers have this name; use one of their uuids: ${uuids}`)
  }
  if (peer === undefined) return { reply: 'whisper', to, count: 0 }
  return { reply: 'whisper', to, uuid: peer.uuid, count: lyre.whisper(peer, content) }
}

/**
 * The peer with this uuid or stable id, or all peers with this name. Stable ids are ignored while
 * the list of devices is enforced.
 */
export function peersOf(lyre: Lyre, to: string): Peer[] {
  const claimant = lyre.peerByStableId(to)
  // Any device can claim any stable id, also one that equals the name of another node.
  const isUnproved = claimant !== undefined && hasDevices(lyre) && devices(lyre).list().isEnforced
  const known = lyre.peer(to) ?? (isUnproved ? undefined : claimant)
  return known === undefined ? lyre.peersByName(to) : [known]
}
