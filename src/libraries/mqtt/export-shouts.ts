// Publishes the shouts of the listed groups.
// Spec: mqtt.md.

import { RecentMap } from '../../../protocol/base/recent-map.ts'
import { encodeShout, FRAMES_MAX } from '../../../protocol/mqtt/payloads.ts'
import { topicOf } from '../../../protocol/mqtt/topics.ts'
import type { Lyre } from '../kit.ts'
import type { BridgeSettings } from './options.ts'
import type { BridgeReports } from './problem-reports.ts'
import type { Connection } from './session.ts'
import type { SiteNodes } from './site-nodes.ts'

const KNOWN_TOPICS_MAX = 1_024

/** What exportShouts() needs from its bridge. */
export interface ShoutContext {
  readonly listener: Lyre
  readonly settings: BridgeSettings
  readonly nodes: SiteNodes
  readonly reports: BridgeReports
  /** The current connection, if any; `standby` if another bridge exports the shouts. */
  outlet(): Connection | 'standby' | undefined
}

/**
 * Runs as long as the listener, so that shouts are counted as dropped while the bridge is
 * disconnected.
 */
export function exportShouts({ listener, settings, nodes, reports, outlet }: ShoutContext): void {
  const { site, groups } = settings
  const topicsOf = new Map(
    groups.map((group) => [group, new RecentMap<string, string>(KNOWN_TOPICS_MAX)]),
  )

  for (const group of groups) listener.join(group)
  listener.on('shout', ({ peer, group, content }) => {
    const connection = outlet()
    const topics = topicsOf.get(group)
    if (connection === 'standby' || topics === undefined || !nodes.admitsShout(peer)) return

    let topic = topics.get(peer.name)
    if (topic === undefined) {
      topic = topicOf({ kind: 'shout', site, node: peer.name, group })
      topics.set(peer.name, topic)
    }

    if (connection === undefined) reports.out.dropped++
    else if (content.length <= FRAMES_MAX) connection.publish(topic, encodeShout(content))
    else {
      reports.out.dropped++
      reports.warn(
        'mqtt-dropped',
        `a message to ${topic} is too large: it has more than ${FRAMES_MAX} frames`,
      )
    }
  })
}
