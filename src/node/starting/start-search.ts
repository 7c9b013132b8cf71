// The end of start(): the node meets the running nodes and collects their values, so that the first
// line of its program knows who is there. The program's events wait until that line has run.
// Spec: members.md, "The start".

import { STARTING_GROUP } from '../../../protocol/channels/channels.ts'
import { onAbort } from '../../base/abort-signals.ts'
import type { ListQueries } from '../lists/list-queries.ts'
import type { NodeCore } from '../node-core.ts'

/**
 * Waits for at most `searchMs`. It never rejects, because a program has to run without a network.
 */
export async function searchAtStart(
  { host, settings, events, sender }: NodeCore,
  lists: ListQueries,
  openValuesOnTrial: () => () => void,
  signal: AbortSignal,
): Promise<void> {
  const search = new AbortController()
  const unlisten = onAbort(signal, () => search.abort())
  if (signal.aborted) search.abort()

  // No HELLO has left yet, because a dial takes at least a turn of the event loop.
  events.held.holdAll(() => search.abort())
  if (sender.hasRoomForGroup) sender.joinAny(STARTING_GROUP)
  const endTrial = openValuesOnTrial()

  const limits = { signal: search.signal, timeoutMs: settings.searchMs }
  await lists.sync({ group: '', listens: 'start', isOfStart: true, ...limits }, {}).catch(() => {})
  unlisten()

  // By then, the code after `await start()` has added its listeners and joined its groups.
  host.clock.defer(() => {
    endTrial()
    sender.leaveAny(STARTING_GROUP)
    events.held.releaseAll()
  })
}
