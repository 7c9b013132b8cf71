// Opens a feed: starts the node, and reads the store.

import { type Lyre, perNode, Scope, UsageError } from '../kit.ts'
import { FeedAccessControl } from './access-control.ts'
import type { HandlerCalls } from './context.ts'
import { OpenFeed } from './feed.ts'
import { type FeedSettings, settingsOf } from './options.ts'
import { PositionFile } from './position-file.ts'
import { FeedReports } from './problem-reports.ts'
import { PeerStates } from './remembered-peers.ts'
import { openStore } from './store/store.ts'
import type { Feed, FeedOptions } from './types.ts'

/** The open feeds of each node, by name. A feed gets its scope once the node has started. */
const openNamesOf = perNode(() => new Map<string, Scope | undefined>())

/** See `openFeed()`. */
export async function openFeedWith<Value, Input>(
  calls: HandlerCalls,
  lyre: Lyre,
  name: string,
  options: FeedOptions,
): Promise<Feed<Value, Input>> {
  const settings = settingsOf(lyre, name, options)
  const names = openNamesOf(lyre)

  // Wait for a previous feed of this name, because a stop() with a short deadline may have returned
  // before its store was closed.
  const former = names.get(name)
  if (former?.isClosed) await former.undone()
  if (names.has(name)) {
    throw new UsageError(`the feed ${name} is open on this node: share it, or close() it first`)
  }
  if (lyre.state === 'stopping') {
    throw new UsageError(`the feed ${name} cannot be opened, because the node is stopping`)
  }

  names.set(name, undefined)
  const release = () => void names.delete(name)
  try {
    // Loop, because the program may restart the node while start() is awaited.
    do await lyre.start()
    while (lyre.state === 'starting')

    const scope = Scope.ofStore(lyre)
    names.set(name, scope)
    const opening = open(scope, name, settings, calls, release)
    // Make stop() wait for the opening, or the store would stay open after the state folder is
    // unlocked.
    scope.beforeStop(({ signal }) => opening.then((feed) => feed.handleStop(signal), release))
    opening.catch(() => scope.close())
    return (await opening) as Feed as Feed<Value, Input>
  } catch (error) {
    release()
    throw error
  }
}

async function open(
  scope: Scope,
  name: string,
  settings: FeedSettings,
  calls: HandlerCalls,
  release: () => void,
): Promise<OpenFeed> {
  const reports = new FeedReports(scope, name)
  const accessControl = new FeedAccessControl(scope, reports)
  let feed: OpenFeed | undefined
  const store = await openStore(scope.lyre, name, {
    ...settings,
    origins: accessControl.origins,
    onChange: (logId) => feed?.handleChange(logId),
    readOf: (log) => feed?.readOf(log) ?? [],
    knowsReader: () => feed?.knowsReader ?? false,
    progressOf: (log) => feed?.progressOf(log) ?? [],
    describeLag: (remedy) => feed?.describeLag(remedy),
    onProblem: (problem) => reports.handleStoreProblem(problem),
  })

  try {
    const peers = await PeerStates.load(store, name, accessControl)
    const position = await PositionFile.load(store, name)
    const base = { scope, settings, reports, accessControl, store }
    feed = new OpenFeed({ ...base, peers, position, calls, release })
    return feed
  } catch (error) {
    await store.close().catch(() => {})
    throw error
  }
}
