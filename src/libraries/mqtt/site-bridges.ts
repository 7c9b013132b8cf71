// The messages between the bridges of one site. They go over the Lyre network, not through the
// broker.
// Spec: mqtt.md.

import { fromUtf8 } from '../../../protocol/base/bytes.ts'
import { idOf } from '../../../protocol/mqtt/home-assistant-entities.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { Rights, type Scope } from '../kit.ts'
import type { BridgeSettings } from './options.ts'
import { roleOf } from './standby.ts'

/** The command-line flags that decide what is bridged, by the names of their settings. */
const FLAGS = {
  values: '--value',
  groups: '--group',
  calls: '--call',
  homeAssistant: '--home-assistant',
  discoveryPrefix: '--discovery-prefix',
  devices: '--device',
  sites: '--link',
} as const

/** The other bridges of the site. */
export interface SiteBridges {
  /** Makes each standby drop its copy of the `keepMs` values of a node. */
  sendForgotten(name: string): void
}

/**
 * Warns while another bridge has different flags, because a failover would then change what is
 * bridged.
 */
export function meetSiteBridges(
  scope: Scope,
  settings: BridgeSettings,
  forget: (name: string) => void,
): SiteBridges {
  const { site } = settings
  const channel = scope.channel(`lyre/mqtt/${idOf(site)}`)
  const flags = Object.entries(FLAGS).map(([name, flag]) => {
    const entries = [settings[name as keyof typeof FLAGS]].flat().map((one) => JSON.stringify(one))
    return { flag, hash: idOf([...new Set(entries)].sort().join()).slice(-16) }
  })

  const greet = (peer: Peer) => channel.send(peer, ['flags', ...flags.map(({ hash }) => hash)])
  scope.on(channel, 'enter', ({ peer }) => greet(peer))
  scope.on(channel, 'exit', ({ peer }) => scope.clear('mqtt-differs', peer.uuid))

  scope.on(channel, 'message', ({ peer, content }) => {
    // Any member can open the channel, and could delete the kept values of others.
    if (Rights.of(scope.lyre).refusal(peer, 'lead', roleOf(site)) !== undefined) return
    const [kind, ...texts] = content.slice(0, 1 + flags.length).map(fromUtf8)
    if (kind === 'forgotten') forget(texts[0] ?? '')

    const others = flags.filter(({ hash }, index) => hash !== texts[index]).map(({ flag }) => flag)
    if (kind !== 'flags' || others.length === 0) return
    const text = `the bridge of ${site} at ${peer.name} differs from this one in ${others.join(' and ')}, so a takeover changes what crosses: give both the same flags`
    scope.raise('mqtt-differs', text, { subject: site, topic: peer.uuid, severity: 'warning' })
  })

  for (const peer of channel.peers()) greet(peer)
  return { sendForgotten: (name) => void channel.shout(['forgotten', name]) }
}
