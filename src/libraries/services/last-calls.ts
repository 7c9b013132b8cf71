// The calls of the program at the end of their node. A stop rejects each call without an answer.
// The program does not see that if it reads no replies of all(), or if the process exits, so those
// calls get a warning.

import type { Synced } from '../../../protocol/peers/sync/member-sync.ts'
import type { Caller, CallRequest } from '../../../protocol/services/caller.ts'
import { CALLS_CHANNEL } from '../../../protocol/services/calls.ts'
import {
  type DeliveryLimits,
  type Exit,
  type Lyre,
  listsOf,
  meetChannel,
  type ReportUnsent,
  type Unsent,
} from '../kit.ts'

/** A call of all() that has not ended. */
export interface OpenCallToAll {
  readonly request: CallRequest
  /** Whether the program has begun to read the replies, or has cancelled the call. */
  readonly isAttended: boolean
  readonly hasServer: boolean
  /** The names of the servers that may not have got it, if these nodes are missing. */
  unreached(missing: Synced['missing']): string[]
}

export class LastCalls {
  readonly toAll = new Set<OpenCallToAll>()
  readonly #lyre: Lyre
  readonly #caller: Caller

  constructor(lyre: Lyre, caller: Caller) {
    this.#lyre = lyre
    this.#caller = caller
  }

  deliver(limits: DeliveryLimits, report: ReportUnsent): Promise<void> | undefined {
    const unread = [...this.toAll].filter(({ isAttended }) => !isAttended)
    if (this.#caller.openCount === 0 && unread.length === 0) return undefined
    return meetChannel(this.#lyre, CALLS_CHANNEL, limits).then((met) => {
      if (met !== undefined) report(unread.flatMap((call) => describeIfLost(call, met)))
    })
  }

  exit({ unsent, callees }: Exit): void {
    // Without a server, even a stop could not deliver a call.
    const mayMeetServers = !listsOf(this.#lyre).isSettled(CALLS_CHANNEL)

    for (const { request, places, isStream } of this.#caller.openCalls) {
      if (!isStream) for (const uuid of places) callees.add(uuid)
      const hasServer = this.#caller.servers.of(request.service).length > 0
      if (places.length === 0 && (hasServer || mayMeetServers)) {
        unsent.push({ what: describeCall(request), endsWithNode: !hasServer })
      }
    }

    for (const { request, hasServer } of this.toAll) {
      if (hasServer || !mayMeetServers) continue
      unsent.push({ what: describeCall(request), endsWithNode: true })
    }
  }
}

function describeIfLost(call: OpenCallToAll, { missing }: Synced): Unsent[] {
  const { request } = call
  if (call.isAttended) return []
  const peers = call.unreached(missing)
  if (peers.length === 0 && call.hasServer) return []

  const endsWithNode = peers.length === 0
  return [{ what: describeCall(request), peers, endsWithNode }]
}

function describeCall({ service, method }: CallRequest): string {
  return `the call of ${service}.${method}`
}
