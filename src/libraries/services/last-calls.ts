// The calls of the program at the end of their node. A stop rejects each call without an answer.
// The program does not see that if it reads no replies of all(), or if the process exits, so those
// calls get a warning.

import type { Synced } from '../../../protocol/peers/member-sync.ts'
import type { Caller, CallRequest } from '../../../protocol/services/caller.ts'
import { CALLS_CHANNEL } from '../../../protocol/services/calls.ts'
import {
  type CallSite,
  type DeliveryLimits,
  type Exit,
  isOwnCall,
  type Lyre,
  listNames,
  listsOf,
  meetChannel,
  mistakesOf,
} from '../kit.ts'

/** A call of all() that has not ended. */
export interface OpenCallToAll {
  readonly request: CallRequest
  readonly site: CallSite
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

  deliver(limits: DeliveryLimits): Promise<void> | undefined {
    const unread = [...this.toAll].filter(({ isAttended }) => !isAttended)
    if (this.#caller.openCount === 0 && unread.length === 0) return undefined
    return meetChannel(this.#lyre, CALLS_CHANNEL, limits).then((met) => {
      if (met !== undefined) for (const call of unread) this.#warnIfLost(call, met, limits)
    })
  }

  exit({ isSignalled, unsent, callees }: Exit): void {
    // Without a server, even a stop could not deliver a call.
    const mayMeetServers = !isSignalled && !listsOf(this.#lyre).isSettled(CALLS_CHANNEL)

    for (const { request, receiver, places, isStream } of this.#caller.openCalls) {
      if (!isStream) for (const uuid of places) callees.add(uuid)
      const hasServer = this.#caller.servers.of(request.service).length > 0
      if (places.length === 0 && (hasServer || mayMeetServers) && 'site' in receiver) {
        unsent.push({ what: describeCall(request), site: receiver.site as CallSite })
      }
    }

    for (const { request, site, hasServer } of this.toAll) {
      if (!hasServer && mayMeetServers) unsent.push({ what: describeCall(request), site })
    }
  }

  #warnIfLost(call: OpenCallToAll, { missing }: Synced, { isSignalled }: DeliveryLimits): void {
    if (call.isAttended || isOwnCall(call.site)) return
    const names = call.unreached(missing)
    if (names.length === 0 && (call.hasServer || isSignalled)) return

    const servers = names.length > 0 ? listNames(names) : 'any server'
    const text = `the node stops, and ${describeCall(call.request)} may not have reached ${servers}: read the replies of all() with for await, because a plain await does not wait for them`
    mistakesOf(this.#lyre).warn('work-unsent', text, call.site)
  }
}

function describeCall({ service, method }: CallRequest): string {
  return `the call of ${service}.${method}`
}
