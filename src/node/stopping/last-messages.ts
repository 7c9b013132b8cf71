// The last messages to a program whose node stops. It either gets them, or their senders count them
// as lost.
// Spec: harmony.md 6.12 and 6.13.

import { publicGroups, STOPPING_GROUP } from '../../../protocol/channels/channels.ts'
import type { Waiters } from '../../base/waiters.ts'
import type { EventStream } from '../events/event-stream.ts'
import type { NodeCore } from '../node-core.ts'
import type { RunningWork } from '../run/stop-tasks.ts'

/** A loop has to take an event each second. The rest is for the delay of its timers. */
const PATIENCE_MS = 1_100

/**
 * Tells peers that the program is no longer a recipient. The end of the run restores its groups.
 */
export function withdraw({ harmony, lifecycle, sender, driver }: NodeCore): void {
  const run = lifecycle.current
  // After the goodbye, peers know it already.
  if (!run.isOnline || harmony.isIn(STOPPING_GROUP)) return

  // Lyre peers keep the groups for the exit. Older and foreign peers need the LEAVEs.
  const groups = publicGroups(harmony.ownGroups())
  harmony.lastDeliveries.announceStop()
  if (sender.hasRoomForGroup) sender.joinAny(STOPPING_GROUP)
  for (const group of groups) sender.leaveAny(group)
  driver.run()

  const leave = run.onStop('end', () => {
    leave()
    sender.leaveAny(STOPPING_GROUP)
    for (const group of groups) if (sender.hasRoomForGroup) sender.joinAny(group)
  })
}

/**
 * After a signal, Lyre ends the process soon after the stop. So loops over events() first handle
 * the messages that wait for them.
 */
export function finishLoops(node: NodeCore): RunningWork | undefined {
  const { isSignalled, linger } = node.lifecycle.current
  if (!isSignalled || linger !== undefined) return undefined
  const behind = node.events.loops.filter((stream) => stream.waitingMessages().length > 0)
  if (behind.length === 0) return undefined

  withdraw(node)
  const ended = Promise.allSettled(behind.map((stream) => followLoop(stream, node.waiters)))
  return { name: 'a loop over events()', ended }
}

/** @throws TimeoutError if the loop stands still. */
async function followLoop(stream: EventStream, waiters: Waiters): Promise<void> {
  // The loop has handled an event when it asks for the next one.
  const goal = stream.askCount + stream.length + 1
  stream.onAsk = () => waiters.settle()
  while (stream.askCount < goal && !stream.isDone) {
    const { askCount } = stream
    await waiters.wait(
      { signal: undefined, timeoutMs: PATIENCE_MS },
      { poll: () => stream.askCount > askCount || stream.isDone || undefined, late: () => '' },
    )
  }
}

/**
 * Call it before the goodbye. The end of the process may cut off the loops that are still behind.
 */
export function countWaitingMessages({ harmony, lifecycle, events }: NodeCore): void {
  if (!lifecycle.current.isSignalled) return
  // All loops get the same messages, so the one that is furthest behind lacks all that any lacks.
  const [longest = []] = events.loops
    .map((stream) => stream.waitingMessages())
    .sort((one, other) => other.length - one.length)
  for (const { peer } of longest) harmony.lastDeliveries.countUnhandled(peer.uuid)
}
