// The work of congested() and drained(). The peer machine decides, and this file gives it the time,
// because a member that stops answering changes the result without any event.
// Spec: links.md 5.5.

import type { Uuid } from '../../protocol/base/bytes.ts'
import { NEVER } from '../../protocol/base/time.ts'
import type { Harmony } from '../../protocol/peers/harmony.ts'
import type { Waiters, WaitLimits } from '../base/waiters.ts'
import type { Host } from '../host/host.ts'

interface SendingNode {
  readonly host: Host
  readonly harmony: Harmony
  readonly waiters: Waiters
}

/** The peers that a program waits for. */
interface Receivers {
  readonly uuid: Uuid | undefined
  readonly group: string | undefined
  readonly everyMember: boolean | undefined
}

/** Loops call this for each message, so it reads the clock only if some queue is long. */
export function isCongested(
  { harmony, host }: SendingNode,
  uuid: Uuid | undefined,
  group: string | undefined,
  everyMember: boolean | undefined,
): boolean {
  if (!harmony.congested(uuid, group, true)) return false
  return harmony.congested(uuid, group, everyMember, host.clock.now())
}

/** Resolves when isCongested() is false. */
export function awaitDrained(
  node: SendingNode,
  { uuid, group, everyMember }: Receivers,
  limits: WaitLimits,
): Promise<true> {
  const { harmony, host, waiters } = node
  const pauseTimer = host.clock.timer(() => waiters.settle())
  const poll = (): true | undefined => {
    if (!isCongested(node, uuid, group, everyMember)) return true
    if (group !== undefined) pauseTimer.set(harmony.nextPauseAt(group, host.clock.now()))
    return undefined
  }

  return waiters.wait(limits, {
    poll,
    late: () => `messages still wait to be sent after ${limits.timeoutMs} ms`,
    ended: () => pauseTimer.set(NEVER),
  })
}
