// `lyre send`: sends one whisper or one shout, and leaves. Its exit code says whether the message
// arrived.

import { comparePeers, sorted } from '../../src/base/sort-order.ts'
import { listNames, sanitize } from '../../src/base/wording.ts'
import { type Lyre, type Peer, type Synced, TimeoutError, UsageError } from '../../src/index.ts'
import type { JsonLine } from '../../src/json-lines/event-lines.ts'
import { askForConfirmations } from '../../src/node/node-internals.ts'
import {
  completenessOf,
  describeMissing,
  FIREWALL_ADVICE,
} from '../../src/visitors/incomplete-results.ts'
import { isObserver, isVisitor } from '../../src/visitors/visitor-headers.ts'
import { waitForDelivery } from '../shared/delivery-wait.ts'
import {
  integer,
  type NodeSettings,
  parseText,
  USER_NAME,
  type WaitSettings,
  withHeaders,
  withJson,
  withName,
  withNetwork,
  withWait,
} from '../shared/flags.ts'
import { findPeer, hintsOfSearch, withPeer } from '../shared/peer-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import { type Subcommand, withChoice } from '../shared/subcommand.ts'
import { type Visit, visit } from '../shared/subcommand-runner.ts'
import { defaultName } from '../shared/user-identity.ts'

/** The flags of `lyre send`. */
interface SendSettings extends NodeSettings, WaitSettings {
  /** Name or uuid of the recipient, if it is a whisper. */
  readonly peer?: string
  /** --to, an alias of --peer. */
  readonly to?: string
  /** Wait until this many peers are in the group, by default 1. */
  readonly count?: number
}

const WAIT_MS = 5_000
/** The size limit of a message, minus its header. */
const CONTENT_BYTES_MAX = 67_108_864 - 262

/** Declares the flags and the action of `lyre send`. */
export function declare(subcommand: Subcommand): void {
  subcommand.argument('[text...]', 'the message; - reads it from standard input')
  withChoice(subcommand, ['peer', 'to'], ['group', 'count'])
  withPeer(subcommand, 'send it to the peer with this name or uuid', { alias: '--to <peer>' })
    .option('--group <group>', 'send it to this group', (group: string) => [parseText(group)])
    .option('--count <n>', 'with --group: wait for this many peers in it (default 1)', integer(1))
  withWait(subcommand, 'how long to wait for them to start', { ms: WAIT_MS })
  withNetwork(withJson(withHeaders(withName(subcommand, USER_NAME)))).addHelpText(
    'after',
    `
The exit code is 0 when all recipients have confirmed the message. Lyre, C Zyre,
pyre and zyre.js do so. For a node that never does, it is 0 after 10 seconds.
If a member of the group cannot be reached, the others still get the message,
and the exit code is 1.

Examples:
  lyre send --peer ada "the soup is ready"
  lyre send --group CHAT --count 3 good morning
  hostname | lyre send --group OPS -`,
  )
  subcommand.setAction(send)
}

async function send(
  settings: SendSettings,
  io: ProcessIo,
  words: readonly string[],
): Promise<number> {
  const { peer: to, group: groups = [], count = 1 } = settings
  const flag = settings.to === undefined ? '--peer' : '--to'
  const [group] = groups

  if (to === undefined && group === undefined) {
    throw new UsageError(
      'name the recipient: --peer NAME for one peer, or --group GROUP for a group',
    )
  }
  if (to !== undefined && group !== undefined) {
    throw new UsageError(`${flag} and --group exclude each other: give one of them`)
  }
  if (to !== undefined && settings.count !== undefined) {
    throw new UsageError(`--count goes with --group, not with ${flag}`)
  }
  if (words.length === 0) {
    throw new UsageError('the message is missing; - reads it from standard input')
  }

  const isInput = words.length === 1 && words[0] === '-'
  const content = isInput ? await readInput(io) : words.join(' ')

  // Join no group, because a node can send to a group without being a member.
  const { name = defaultName() } = settings
  return visit({ ...settings, name, group: [] }, io, async (visit) => {
    const { lyre, printJson, print, warn, printError } = visit
    await lyre.start({ signal: visit.signal })
    const { peers, ...synced } = await recipients(visit, settings)
    if (peers.length < count) return 1

    // List the members and send in the same tick, so that no peer can leave in between.
    const members = group === undefined ? peers : membersOf(lyre, group)
    const sent = deliver(lyre, { to, group, peers, content })
    askForConfirmations(lyre)
    // A count of 0 means that nothing was sent, as when the device lacks the right to shout.
    const { confirmed, lost, missing } = await waitForDelivery(
      visit,
      sent.count === 0 ? [] : members,
    )
    printJson({ ...sent, confirmed, lost, ...(group !== undefined && completenessOf(synced)) })
    if (!synced.isComplete && synced.missing.length === 0) warn(describeMissing(synced))

    const names = peers.map(({ name, uuid }) => sanitize(name) || uuid).join(', ')
    if (sent.count < peers.length || lost > 0 || missing) {
      printError(`${confirmed} of ${peers.length} recipients confirmed the message: ${names}`)
      return leftOut(visit, synced, 1)
    }

    const open = sent.count - confirmed
    if (open === 0) print(`${names} ${peers.length === 1 ? 'has' : 'have'} read it`)
    else print(`sent to ${names}; ${open} of ${sent.count} do not confirm messages`)
    return leftOut(visit, synced, 0)
  })
}

/**
 * Reports the members that could not be reached.
 * @returns 1 if there are any, otherwise `code`.
 */
function leftOut({ printError }: Visit, { missing }: Synced, code: number): number {
  if (missing.length === 0) return code
  const names = sanitize(listNames(sorted(missing.map(({ name }) => name))))
  printError(`the message was not sent to ${names}, which cannot be reached`, [FIREWALL_ADVICE])
  return 1
}

/**
 * Finds the recipients, and the members that cannot be reached. If there are too few, it reports
 * that and returns none.
 */
async function recipients(
  visit: Visit,
  { peer, group = [], count = 1, wait }: SendSettings,
): Promise<Synced & { readonly peers: readonly Peer[] }> {
  const { lyre, search, warn, printError } = visit
  if (peer !== undefined) {
    const peers = await findPeer(visit, peer, wait).then(
      (found) => [found],
      (error: unknown) => {
        if (!(error instanceof TimeoutError)) throw error
        printError(error.message, hintsOfSearch(lyre))
        return []
      },
    )
    return { peers, isComplete: true, missing: [] }
  }

  const [groupName = ''] = group
  // With --count 1, any member counts. A larger --count means that specific nodes are expected, so
  // visitors are excluded.
  const fitting = () => membersOf(lyre, groupName).filter((peer) => count === 1 || !isVisitor(peer))
  const poll = () => (fitting().length >= count ? fitting() : undefined)
  const { found, ...synced } = await search({
    timeoutMs: wait,
    poll,
    group: groupName,
    isPatient: true,
  })

  if (found === undefined) {
    if (!synced.isComplete) warn(describeMissing(synced))
    printError(
      `group ${sanitize(groupName)} has ${fitting().length} of ${count} peers`,
      hintsOfSearch(lyre),
    )
    return { peers: [], ...synced }
  }

  // A slow but connected member is not missing: it gets the message, and its confirmation decides
  // the result.
  const members = new Set(lyre.peersInGroup(groupName).map(({ uuid }) => uuid))
  const missing = synced.missing.filter(({ uuid }) => !members.has(uuid))
  const isComplete = synced.missing.length > 0 ? missing.length === 0 : synced.isComplete
  return { peers: found.sort(comparePeers), isComplete, missing }
}

/** An open dashboard is in all groups, but it is not a recipient. */
function membersOf(lyre: Lyre, group: string): Peer[] {
  return lyre.peersInGroup(group).filter((peer) => !isObserver(peer))
}

function deliver(
  lyre: Lyre,
  message: {
    readonly to: string | undefined
    readonly group: string | undefined
    readonly peers: readonly Peer[]
    readonly content: string | Uint8Array
  },
): JsonLine & { readonly count: number } {
  const { to, group = '', peers, content } = message
  const [peer] = peers
  if (to === undefined || peer === undefined) {
    return { reply: 'shout', group, count: lyre.shout(group, content) }
  }
  return { reply: 'whisper', to, uuid: peer.uuid, count: lyre.whisper(peer, content) }
}

/** Reads standard input to its end, or until a signal arrives. */
async function readInput({ input, signal }: ProcessIo): Promise<Uint8Array> {
  const parts: Uint8Array[] = []
  let bytes = 0
  const leave = () => input.destroy()
  signal.addEventListener('abort', leave)
  try {
    for await (const part of input) {
      bytes += part.length
      if (bytes > CONTENT_BYTES_MAX) {
        throw new UsageError(`standard input is too long: the limit is ${CONTENT_BYTES_MAX} bytes`)
      }
      parts.push(part)
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
  signal.removeEventListener('abort', leave)
  return Buffer.concat(parts)
}
