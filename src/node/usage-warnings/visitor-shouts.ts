// Notices a shout that only a visitor has got, such as an open dashboard, because that visitor had
// ended the program's waitForPeers(). A program may wait for a visitor on purpose, so only a proven
// loss gets a warning: another member joins soon afterwards, and the shout is not repeated.

import { NEVER } from '../../../protocol/base/time.ts'
import type { Harmony } from '../../../protocol/peers/harmony.ts'
import { isVisitor } from '../../../protocol/zre/zre.ts'
import type { CalledMethod } from '../../base/call-site.ts'
import { type CallSite, captureSite } from '../../base/call-site.ts'
import type { Clock } from '../../host/host.ts'
import type { Exit, StopParticipant } from '../lifecycle/stop-participant.ts'
import { REPEAT_MS } from './early-shouts.ts'
import type { UsageWarnings } from './usage-warnings.ts'

const GROUPS_MAX = 64

/** What this file needs of its node. */
interface WaitingNode {
  readonly harmony: Harmony
  readonly usageWarnings: UsageWarnings
  readonly host: { readonly clock: Pick<Clock, 'now' | 'defer'> }
}

interface VisitorShout {
  readonly site: CallSite
  readonly at: number
  /** The name of a visitor that has got it. */
  readonly visitorName: string
  /** Whether its turn still runs. Further shouts of that turn are no repetition. */
  isFresh: boolean
  /** Whether a node that is no visitor has joined the group since. */
  hasMissed: boolean
}

/** A node has one from the first time that visitors alone end a wait. */
export class VisitorShouts implements StopParticipant {
  readonly #node: WaitingNode
  /** The groups of such waits that no shout has followed yet. Undefined is a wait for any peer. */
  readonly #waits = new Set<string | undefined>()
  readonly #byGroup = new Map<string, VisitorShout>()

  constructor(node: WaitingNode) {
    this.#node = node
  }

  /** Visitors alone have ended a wait. */
  handleWait(group: string | undefined): void {
    if (this.#waits.size < GROUPS_MAX) this.#waits.add(group)
  }

  /**
   * A shout of the program has reached a member.
   * @param method the function that the program has called.
   */
  handleShout(group: string, method: CalledMethod): void {
    const followsWait = this.#waits.delete(group) || this.#waits.delete(undefined)
    const earlier = this.#byGroup.get(group)
    if (earlier !== undefined) {
      if (!earlier.isFresh) this.#byGroup.delete(group)
      return
    }
    if (!followsWait) return

    const { harmony, host } = this.#node
    const members = harmony.peers(group)
    const visitorName = members[0]?.name
    if (visitorName === undefined || !members.every(isVisitor)) return

    const site = captureSite(method)
    const shout = { site, at: host.clock.now(), visitorName, isFresh: true, hasMissed: false }
    this.#byGroup.set(group, shout)
    host.clock.defer(() => {
      shout.isFresh = false
    })
  }

  /** Call it whenever the node checks its timeouts. */
  poll(): void {
    this.#settle(this.#node.host.clock.now() - REPEAT_MS, (advice, site) =>
      this.#node.usageWarnings.warn('shout-early', advice, site),
    )
  }

  leave(): void {
    this.#waits.clear()
    this.#settle(NEVER, (advice, site) =>
      this.#node.usageWarnings.warn('shout-early', advice, site),
    )
  }

  exit({ usageWarnings }: Exit): void {
    this.#settle(NEVER, (advice, site) => usageWarnings.push({ code: 'shout-early', advice, site }))
  }

  /** Ends the watch of the shouts up to an instant, and reports those that a member has missed. */
  #settle(untilAt: number, report: (advice: string, site: CallSite) => void): void {
    for (const [group, shout] of this.#byGroup) {
      shout.hasMissed ||= !this.#node.harmony.peers(group).every(isVisitor)
      if (shout.at > untilAt) continue
      this.#byGroup.delete(group)
      if (shout.hasMissed) report(describe(group, shout.visitorName), shout.site)
    }
  }
}

function describe(group: string, visitorName: string): string {
  return `a shout to ${group} reached only the command ${visitorName}, which had ended waitForPeers() before another member joined: pass visitors: false to waitForPeers()`
}
