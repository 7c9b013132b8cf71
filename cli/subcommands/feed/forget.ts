// `lyre feed forget`: removes a reader that will not return from the status of all present nodes.

import { sanitize } from '../../../src/base/wording.ts'
import {
  type FeedStatus,
  findFeeds,
  listFeeds,
  openFeed,
} from '../../../src/libraries/feeds/index.ts'
import { completenessOf } from '../../../src/visitors/incomplete-results.ts'
import {
  type MinimumWaitSettings,
  type NodeSettings,
  withJson,
  withMinimumWait,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { isFolderInUse, isForbidden } from './settings.ts'

/** The flags of `lyre feed forget`. */
type ForgetSettings = NodeSettings & MinimumWaitSettings

/**
 * A node that still lists the reader after this time is reported as a failure. Nodes publish their
 * status within a second.
 */
const CONFIRM_MS = 4_000
const POLL_MS = 100

/** Declares the flags and the action of `lyre feed forget`. */
export function declareForget(subcommand: Subcommand): void {
  subcommand
    .argument('<feed>', 'the name of the feed')
    .argument('<reader>', 'its name or id, as lyre feed status shows them')
  withMinimumWait(subcommand)
  withNetwork(withJson(withName(subcommand))).addHelpText(
    'after',
    `
The running nodes forget the absent readers with this name, and keepers tell the
other writers later. With --state, a folder whose node is not running also
forgets them. A reader that returns counts again, and goes on where it was.
Running nodes and --state also forget an absent keeper with this name.

Examples:
  lyre feed forget farm old-logger
  lyre feed forget farm 3fa85f64 --state sensor

Exit codes: 0: it is forgotten; 1: no node knows it, or one still does;
2: wrong usage.`,
  )
  subcommand.setAction(forget)
}

async function forget(
  settings: ForgetSettings,
  io: ProcessIo,
  name: string,
  word: string,
): Promise<number> {
  try {
    return await visit(settings, io, (visit) => forgetAt(visit, settings, name, word))
  } catch (error) {
    if (!isFolderInUse(error)) throw error
    // A running node holds the state folder, so retry without the folder and reach that node as a
    // peer.
    const { state: _, remember: __, ...rest } = settings
    return await forget(rest, io, name, word)
  }
}

async function forgetAt(
  { lyre, network, signal, gather, pause, print, printJson, printError }: Visit,
  { state, wait }: ForgetSettings,
  name: string,
  word: string,
): Promise<number> {
  await lyre.start({ signal })
  const feed = await openFeed(lyre, name, { memory: state === undefined })

  const lists = ({ readers, absentKeepers = [] }: FeedStatus) =>
    absentKeepers.includes(word) ||
    readers.some(({ name, id, isPresent }) => !isPresent && (name === word || id === word))
  const listers = () => [
    ...(lists(feed.status()) ? ['--state'] : []),
    ...listFeeds(lyre).flatMap((it) =>
      it.name === name && lists(it) ? sanitize(it.peer.name) : [],
    ),
  ]

  const answer = await gather((options) => findFeeds(lyre, options), wait)
  const before = listers()
  await feed.forgetReader(word)
  const lateAt = network.now + CONFIRM_MS
  while (listers().length > 0 && network.now < lateAt) await pause(POLL_MS)

  const left = listers()
  const nodes = before.filter((node) => !left.includes(node))
  printJson({ reply: 'forget', feed: name, reader: word, nodes, ...completenessOf(answer) })
  if (nodes.length > 0) print(`${sanitize(word)} is forgotten by ${nodes.join(', ')}`)

  if (before.length === 0) {
    printError(
      `no running node lists an absent reader ${sanitize(word)} of the feed ${sanitize(name)}: see lyre feed status, or add the --state of a writer`,
    )
  } else if (left.length > 0) {
    const advice = isForbidden(lyre) ? 'this machine needs the right keep' : 'try again'
    printError(`${sanitize(word)} is still listed by ${left.join(', ')}: ${advice}`, [])
  }
  return before.length > 0 && left.length === 0 ? 0 : 1
}
