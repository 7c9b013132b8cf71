// Looks up the host names of seeds and gossip hubs.

import type { Lookup } from '../../protocol/discovery/host-lookups.ts'
import type { Host } from '../host.ts'

/** Looks up a name. The promise never rejects: an error is the reason for an empty answer. */
export async function lookUp(host: Host, name: string): Promise<Lookup> {
  try {
    return { addresses: await host.resolve(name), reason: `${name} has no address` }
  } catch (error) {
    return { addresses: [], reason: (error as Error).message }
  }
}
