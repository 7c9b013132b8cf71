// Keeps each node of a program in the network of `lyre dev`, whatever its code or flags say.

import { DEV_NETWORK_VARIABLE, type Environment } from './flag-options.ts'
import type { LyreOptions } from './options.ts'
import { copyNodeOptions } from './settings.ts'

/** Returns the options unchanged, unless `lyre dev` has started this process. */
export function withDevNetwork(given: LyreOptions, variables: Environment): LyreOptions {
  const text = variables[DEV_NETWORK_VARIABLE]
  if (!text) return given

  const { beaconPort, networkKey } = JSON.parse(text) as LyreOptions
  const options = copyNodeOptions(given)
  return {
    ...options,
    interface: '127.0.0.1',
    beacon: true,
    beaconPort,
    // A node that chooses an open network is locked out on its machine, so it is here too.
    networkKey: options.networkKey !== false && networkKey,
    deviceKey: undefined,
    mailboxPort: undefined,
    advertise: undefined,
    seeds: undefined,
    gossipBind: undefined,
    gossipConnect: undefined,
    mdns: false,
    scan: false,
    ipv6: false,
  }
}
