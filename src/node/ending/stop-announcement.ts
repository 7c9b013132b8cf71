// A long stop emits its event early, because programs switch their outputs off there. The program
// gets no message after that event, so peers have to know that the node is no longer a recipient.
// Spec: harmony.md 6.

import { publicGroups, STOPPING_GROUP } from '../../../protocol/channels/channels.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'

interface AnnouncingNode {
  readonly harmony: Harmony
  readonly driver: { readonly phase: string }
  readonly events: { announceStop(): void }
  readonly sender: {
    readonly hasRoomForGroup: boolean
    joinAny(group: string): boolean
    leaveAny(group: string): boolean
  }
}

/** @returns a function that restores the groups for the next start. Call it after the goodbye. */
export function announceStop({ harmony, driver, events, sender }: AnnouncingNode): () => void {
  events.announceStop()
  // After the goodbye, peers know it already.
  if (driver.phase !== 'started') return () => {}

  const groups = publicGroups(harmony.ownGroups())
  for (const group of groups) sender.leaveAny(group)
  if (sender.hasRoomForGroup) sender.joinAny(STOPPING_GROUP)
  return () => {
    sender.leaveAny(STOPPING_GROUP)
    for (const group of groups) if (sender.hasRoomForGroup) sender.joinAny(group)
  }
}
