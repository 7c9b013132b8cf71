// `lyre feed status`: lists the feeds that peers have open, with their sizes and the backlog of
// each reader.

import { formatSize } from '../../../src/base/sizes.ts'
import { comparePeers, compareTexts, sorted } from '../../../src/base/sort-order.ts'
import { sanitize } from '../../../src/base/wording.ts'
import { findFeeds, type PeerFeedStatus } from '../../../src/libraries/feeds/index.ts'
import { completenessOf } from '../../../src/visitors/incomplete-results.ts'
import {
  type MinimumWaitSettings,
  type NodeSettings,
  withJson,
  withMinimumWait,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import {
  isChosen,
  isNameChosen,
  type PeerFilterSettings,
  reportEmpty,
  withPeerFilter,
} from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { visit } from '../../shared/subcommand-runner.ts'
import { tableOf } from '../../terminal/table.ts'

/** The flags of `lyre feed status`. */
type StatusSettings = NodeSettings & PeerFilterSettings & MinimumWaitSettings

/** Longer names are cut. */
const CELL_LENGTH_MAX = 60
const HEADS = ['FEED', 'NODE', 'ROLES', 'ENTRIES', 'SIZE', 'READER', 'BACKLOG']

/** Declares the flags and the action of `lyre feed status`. */
export function declareStatus(subcommand: Subcommand): void {
  subcommand.argument('[feed]', 'show only this feed')
  withMinimumWait(withPeerFilter(subcommand, 'feeds and backlogs of'))
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
It shows the nodes that are running. BACKLOG counts the entries of a node that a
reader has not finished. The command needs no --state, and leaves it alone.

Examples:
  lyre feed status
  lyre feed status --peer sensor
  lyre feed status farm --json`,
  )
  subcommand.setAction(showStatus)
}

function showStatus(
  { state: _, remember: __, wait, ...settings }: StatusSettings,
  io: ProcessIo,
  name: string | undefined,
): Promise<number> {
  return visit(settings, io, async (visit) => {
    const { lyre, signal, print, printJson } = visit
    await lyre.start({ signal })
    const answer = await visit.gather((options) => findFeeds(lyre, options), wait)

    const found = answer.items
      .filter((feed) => name === undefined || feed.name === name)
      .map((feed) => ({
        ...feed,
        // With --peer, keep the matching readers of every node, because a reader's backlog is
        // reported by the writers.
        readers: feed.readers
          .filter(({ name }) => isChosen(feed.peer, settings) || isNameChosen(lyre, name, settings))
          .sort((a, b) => compareTexts(a.name, b.name)),
      }))
      .filter(({ peer, readers }) => isChosen(peer, settings) || readers.length > 0)
      .sort((a, b) => compareTexts(a.name, b.name) || comparePeers(a.peer, b.peer))

    const feeds = found.map(({ peer, name: feed, ...status }) => ({
      feed,
      uuid: peer.uuid,
      name: peer.name,
      ...status,
    }))
    printJson({ reply: 'feeds', feeds, ...completenessOf(answer) })

    if (found.length > 0) print(tableOf(HEADS, found.flatMap(rowsOf), { right: [3, 4, 6] }))
    else {
      const what = name === undefined ? 'a feed' : `the feed ${sanitize(name)}`
      reportEmpty(visit, settings, `has ${what} open`)
    }
    return 0
  })
}

/** A row for each reader. */
function rowsOf({ name, peer, roles, entries, bytes, readers }: PeerFeedStatus): string[][] {
  const names = [name, peer.name].map((cell) => sanitize(cell, CELL_LENGTH_MAX))
  const head = [...names, sorted(roles).join(', '), String(entries), formatSize(bytes)]
  if (readers.length === 0) return [[...head, '', '']]
  const idOf = ({ name, id }: (typeof readers)[number]) =>
    id && readers.some((other) => other.name === name && other.id !== id) ? ` ${sanitize(id)}` : ''
  return readers.map((reader, index) => [
    ...head.map((cell) => (index === 0 ? cell : '')),
    `${sanitize(reader.name, CELL_LENGTH_MAX)}${idOf(reader)}${reader.isPresent ? '' : ' (absent)'}`,
    String(reader.backlog),
  ])
}
