// Looks up the host names of seeds and gossip hubs.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import type { Lookup } from '../../../protocol/discovery/host-lookups.ts'
import { SerialQueue } from '../../base/serial-queue.ts'
import type { Host } from '../../host/host.ts'

/** A lookup that takes this long to fail is assumed to have timed out on the name server. */
const SILENT_MS = 2_000
const SILENT_NAMES_MAX = 1_024

/**
 * The names whose last lookup timed out. They are looked up one at a time, because Node.js has only
 * two threads for lookups.
 */
interface Unanswered {
  readonly names: RecentMap<string, true>
  readonly jobs: SerialQueue
}

const unansweredOf = new WeakMap<Host, Unanswered>()

/** Looks up a name. The promise never rejects: an error is the reason for an empty answer. */
export function lookUp(host: Host, name: string): Promise<Lookup> {
  const unanswered = unansweredOf.get(host) ?? {
    names: new RecentMap(SILENT_NAMES_MAX),
    jobs: new SerialQueue(),
  }
  const { names, jobs }: Unanswered = unanswered
  unansweredOf.set(host, unanswered)
  const ask = async (): Promise<Lookup> => {
    const beganAt = host.clock.now()
    try {
      return { addresses: await host.resolve(name), reason: `${name} has no address` }
    } catch (error) {
      if (host.clock.now() - beganAt >= SILENT_MS) names.set(name, true)
      return { addresses: [], reason: (error as Error).message }
    }
  }
  return names.delete(name) ? jobs.take(ask) : ask()
}
