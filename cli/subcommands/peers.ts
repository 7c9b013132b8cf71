// `lyre peers`: lists the peers in a table, and leaves.

import { comparePeers, sorted } from '../../src/base/sort-order.ts'
import { sanitize } from '../../src/base/wording.ts'
import type { Peer } from '../../src/index.ts'
import { completenessOf, describeMissing } from '../../src/visitors/incomplete-results.ts'
import { headersOf } from '../shared/event-formatter.ts'
import {
  integer,
  type MinimumWaitSettings,
  type NodeSettings,
  parseText,
  SCAN_WAIT_MS,
  withJson,
  withMinimumWait,
  withName,
  withNetwork,
} from '../shared/flags.ts'
import {
  hintsOfSearch,
  isChosen,
  type PeerFilterSettings,
  withPeerFilter,
} from '../shared/peer-flags.ts'
import type { ProcessIo } from '../shared/process-io.ts'
import type { Subcommand } from '../shared/subcommand.ts'
import { visit } from '../shared/subcommand-runner.ts'
import { tableOf } from '../terminal/table.ts'

/** The flags of `lyre peers`. */
interface PeersSettings extends NodeSettings, PeerFilterSettings, MinimumWaitSettings {
  /** Wait until this many peers are here. */
  readonly count?: number
}

/** Longer names, lists of groups and headers are cut. */
const CELL_LENGTH_MAX = 40
/** How long --count waits for nodes that have not started yet. */
const COUNT_WAIT_MS = 2_000

/** Declares the flags and the action of `lyre peers`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .option('--count <n>', 'wait for this many peers; exit with 1 if there are fewer', integer(1))
    .option('--group <group>', 'only peers in this group', (group: string) => [parseText(group)])
  withMinimumWait(withPeerFilter(subcommand, 'the line of'))
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
With --count, --wait is how long to wait for peers to start (default 2s; 15s
with --scan).

Examples:
  lyre peers
  lyre peers --group CHAT --interface wlan0
  lyre peers --count 3 --wait 30s
  lyre peers --peer pump --count 1
  lyre peers --json | jq -r ".peers[].name"`,
  )
  subcommand.setAction(listPeers)
}

function listPeers(settings: PeersSettings, io: ProcessIo): Promise<number> {
  const { wait, count } = settings
  const timeoutMs = wait ?? (settings.scan ? SCAN_WAIT_MS : COUNT_WAIT_MS)
  const [group] = settings.group ?? []

  // A node can see the members of a group without joining it.
  return visit({ ...settings, group: [] }, io, async (visit) => {
    const { lyre, print, printJson, warn, printError } = visit
    await lyre.start({ signal: visit.signal })

    const all = () => (group === undefined ? lyre.peers() : lyre.peersInGroup(group))
    const matching = () => all().filter((peer) => isChosen(peer, settings))
    const poll = () => matching().length >= (count ?? 0) || undefined
    const synced =
      count === undefined
        ? await visit.gather((options) => lyre.synced({ ...options, group }), wait)
        : await visit.search({ timeoutMs, poll, group, isPatient: true })
    if (count !== undefined && !synced.isComplete) warn(describeMissing(synced))

    const peers = matching()
      .map((peer) => ({ ...peer, groups: sorted(peer.groups) }))
      .sort(comparePeers)
    printJson({ reply: 'peers', peers, ...completenessOf(synced) })
    if (peers.length > 0) print(tableOfPeers(peers))
    if (peers.length >= (count ?? 1)) return 0

    const called =
      settings.peer === undefined ? '' : ` called ${sanitize(settings.peer.join(' or '))}`
    const inGroup = `in the group ${sanitize(group ?? '')}`
    const none = group === undefined ? 'answered' : `is ${inGroup}`
    const few = group === undefined ? 'answered within' : `were ${inGroup} after`
    printError(
      count === undefined
        ? `no peer${called} ${none}`
        : `${peers.length} of ${count} peers${called} ${few} ${timeoutMs / 1_000} s`,
      hintsOfSearch(lyre),
    )
    return count === undefined ? 0 : 1
  })
}

const HEADS = ['NAME', 'DEVICE', 'ROLES', 'UUID', 'STATE', 'ENDPOINT', 'GROUPS', 'HEADERS']

function tableOfPeers(peers: readonly Peer[]): string {
  const hasDevices = peers.some(({ device }) => device !== undefined)
  const shown = (cells: readonly string[]) => (hasDevices ? [...cells] : cells.toSpliced(1, 2))
  return tableOf(shown(HEADS), peers.map(cellsOf).map(shown))
}

function cellsOf(peer: Peer): string[] {
  const { name, device, uuid, state, endpoint, groups } = peer
  const who = [name, device?.name ?? '-', device?.roles.join(', ') || '-'].map((cell) =>
    sanitize(cell, CELL_LENGTH_MAX),
  )
  const shown = [groups.join(', '), headersOf(peer).join(', ')].map((cell) =>
    sanitize(cell, CELL_LENGTH_MAX),
  )
  return [...who, uuid, state, sanitize(endpoint), ...shown]
}
