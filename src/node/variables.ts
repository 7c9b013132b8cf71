// The options of a node that variables of the environment set. They are the variables of the command's flags for the network.

import { hideSecrets } from '../base/secrets.ts'
import { UsageError } from '../errors.ts'
import type { LyreOptions } from './options.ts'
import { resolveOptions } from './settings.ts'

type Environment = Readonly<Record<string, string | undefined>>

const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 }

/** What each variable makes of its text, given the options so far. resolveOptions() checks the result. */
const VARIABLES: Readonly<Record<string, (text: string, options: LyreOptions) => object>> = {
  // Links of Docker describe a service called `lyre` in this variable, and Kubernetes does so in LYRE_PORT.
  LYRE_NAME: (name) => (/^\/[^/]+\/lyre$/i.test(name) ? {} : { name }),
  LYRE_PORT: (text) => (/^(tcp|udp|sctp):\/\//.test(text) ? {} : { beaconPort: integerOf(text) }),
  LYRE_INTERFACE: (text) => ({ interface: text.split(',') }),
  LYRE_AWAIT_INTERFACE: (text) => ({ awaitInterface: isOn(text) }),
  LYRE_MAILBOX_PORT: (text) => {
    const [, from = text, to = from] = /^(\d+)-(\d+)$/.exec(text) ?? []
    return { mailboxPort: { from: integerOf(from), to: integerOf(to) } }
  },
  LYRE_ADVERTISE: (text) => ({ advertise: endpointOf(text) }),
  LYRE_CONNECT: (text) => ({ seeds: text.split(',').map(endpointOf) }),
  LYRE_STATE: (state) => ({ state }),
  LYRE_REMEMBER: (text) => ({ remember: isOn(text) }),
  LYRE_GOSSIP_BIND: (text) => ({ gossipBind: endpointOf(text) }),
  LYRE_GOSSIP_CONNECT: (text) => ({ gossipConnect: text.split(',').map(endpointOf) }),
  LYRE_BEACON_INTERVAL: (text) => {
    const [, digits, unit = ''] = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text) ?? []
    if (digits === undefined) throw new UsageError('a duration is a number with ms, s, m or h')
    return { beaconIntervalMs: Math.round(Number(digits) * (UNITS[unit] as number)) }
  },
  LYRE_MDNS: (text) => ({ mdns: isOn(text) }),
  LYRE_SCAN: (text) => ({ scan: isOn(text) }),
  LYRE_IPV6: (text) => ({ ipv6: isOn(text) || undefined }),
  LYRE_LOG_LEVEL: (level, { log }) => ({ log: { ...log, level } }),
}

/**
 * The options, with those replaced that a variable sets.
 * @param userKey the key that `lyre secure` has saved, if there is one.
 * @throws UsageError if an option is wrong, or a variable, which it names.
 */
export function withVariables(
  given: LyreOptions,
  variables: Environment,
  userKey: () => LyreOptions['networkKey'],
): LyreOptions {
  let options = given
  let isOpen = false
  const take = (name: string, act: (text: string) => void) => {
    const text = variables[name]
    try {
      if (text) act(text)
    } catch (error) {
      const { message } = error as Error
      throw new UsageError(hideSecrets(`the variable ${name} has the value '${text}': ${message}`))
    }
  }
  // An option such as `remember` may need a variable, so only an error that a variable brings is its fault.
  let fault = faultOf(options)
  for (const [name, read] of Object.entries(VARIABLES)) {
    take(name, (text) => {
      options = { ...options, ...read(text, options) }
      const before = fault
      fault = faultOf(options)
      if (fault !== undefined && before === undefined) throw fault
    })
  }
  take('LYRE_OPEN', (text) => {
    isOpen = isOn(text)
  })
  if (isOpen) return options
  const { LYRE_KEY_FILE } = variables
  return { ...options, networkKey: LYRE_KEY_FILE || (options.networkKey ?? userKey()) }
}

function faultOf(options: LyreOptions): Error | undefined {
  try {
    resolveOptions(options)
    return undefined
  } catch (error) {
    return error as Error
  }
}

function isOn(text: string): boolean {
  if (/^(1|true|yes|on)$/i.test(text)) return true
  if (/^(0|false|no|off)$/i.test(text)) return false
  throw new UsageError('it has to be 1 or 0')
}

function integerOf(text: string): number {
  if (/^\d+$/.test(text)) return Number(text)
  throw new UsageError('a port is an integer from 1 to 65535')
}

/** `tcp://` can be left out. */
function endpointOf(text: string): string {
  return text.includes('://') ? text : `tcp://${text}`
}
