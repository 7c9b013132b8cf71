// The commands that `lyre pipe` and browsers give to a node, as JSON.
// The format is documented in docs/guide/command-line.md.

import { type Lyre, type Peer, UsageError, type ValueOptions } from '../index.ts'
import { contentFromJson, type JsonLine, peerValueToJson, valueFromJson } from './json.ts'

/** The result of a command. `stop`: the caller has to stop the node. */
export type CommandReply = JsonLine | 'stop' | undefined

/** Executes a command. @throws UsageError if it is wrong; TimeoutError if its peers do not come. */
export function runCommand(
  lyre: Lyre,
  json: unknown,
  signal: AbortSignal,
): CommandReply | Promise<CommandReply> {
  const command = parse(json)
  if (command.verb !== 'waitForPeers') return execute(lyre, command)
  return waitForPeers(lyre, command.fields, signal)
}

async function waitForPeers(
  lyre: Lyre,
  { waitForPeers: count, group, timeoutMs }: JsonLine,
  signal: AbortSignal,
): Promise<CommandReply> {
  const options = { group, timeoutMs, signal } as Parameters<Lyre['waitForPeers']>[1]
  try {
    const peers = await lyre.waitForPeers(count as number, options)
    return { reply: 'waitForPeers', peers }
  } catch (error) {
    if (signal.aborted) return 'stop'
    throw error
  }
}

/** The keys of each command. */
const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  join: ['join'],
  leave: ['leave'],
  shout: ['shout', 'content'],
  whisper: ['whisper', 'content'],
  set: ['set'],
  values: ['values'],
  waitForPeers: ['waitForPeers'],
  peers: ['peers'],
  diagnostics: ['diagnostics'],
  stop: ['stop'],
}
/** Optional keys of commands. */
const OPTIONAL: Readonly<Record<string, readonly string[]>> = {
  set: ['value', 'group', 'keepMs'],
  waitForPeers: ['group', 'timeoutMs'],
}

interface Command {
  readonly verb: string
  /** The value of the verb, if it is a text. */
  readonly object: string
  readonly fields: JsonLine
}

/** @throws UsageError if the value is no command. */
function parse(value: unknown): Command {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new UsageError('a command is a JSON object, such as {"join":"CHAT"}')
  }
  const command: JsonLine = { ...value }
  const keys = Object.keys(command)
  const verb = Object.keys(COMMANDS).find((name) => keys.includes(name))
  if (verb === undefined) {
    throw new UsageError(`no such command; the commands are ${Object.keys(COMMANDS).join(', ')}`)
  }
  const needed = COMMANDS[verb] ?? []
  const optional = OPTIONAL[verb] ?? []
  const isKnown = (key: string) => needed.includes(key) || optional.includes(key)
  if (!needed.every((key) => keys.includes(key)) || !keys.every(isKnown)) {
    const more = optional.length > 0 ? `, and optionally ${optional.join(' and ')}` : ''
    throw new UsageError(`the keys of this command are ${needed.join(' and ')}${more}`)
  }
  const object = command[verb]
  if (verb === 'waitForPeers') return { verb, object: '', fields: command }
  if (verb === 'peers' || verb === 'diagnostics' || verb === 'stop') {
    if (object !== true) throw new UsageError(`this command is {"${verb}":true}`)
    return { verb, object: '', fields: command }
  }
  if (verb === 'values' && object === true) return { verb, object: '', fields: command }
  if (typeof object !== 'string') throw new UsageError(`the value of "${verb}" has to be a text`)
  return { verb, object, fields: command }
}

function execute(lyre: Lyre, { verb, object, fields }: Command): CommandReply {
  const { content, value } = fields
  switch (verb) {
    case 'join':
      lyre.join(object)
      return undefined
    case 'leave':
      lyre.leave(object)
      return undefined
    case 'shout':
      return { reply: verb, group: object, count: lyre.shout(object, contentFromJson(content)) }
    case 'whisper':
      return whisper(lyre, object, contentFromJson(content))
    case 'set':
      // The node checks the options.
      lyre.set(object, valueFromJson(value), fields as ValueOptions)
      return undefined
    case 'values':
      return { reply: verb, values: lyre.values(object || undefined).map(peerValueToJson) }
    case 'peers':
      return { reply: verb, peers: lyre.peers() }
    case 'diagnostics':
      return { reply: verb, diagnostics: lyre.diagnostics() }
    default:
      return 'stop'
  }
}

/** Sends a whisper. If the peer is not here, the count is 0, as in the API. If several peers have the name, it is an error. */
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

/** The peer with this uuid or stable id, or all peers with this name. */
export function peersOf(lyre: Lyre, to: string): Peer[] {
  const known = lyre.peer(to) ?? lyre.peerByStableId(to)
  return known === undefined ? lyre.peersByName(to) : [known]
}
