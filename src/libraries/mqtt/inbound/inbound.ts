// Starts everything that enters a site from the broker through proxies: shouts, devices, and the
// nodes of linked sites.
// Spec: sites.md.

import { decodeShout } from '../../../../protocol/mqtt/payloads.ts'
import { topicOf } from '../../../../protocol/mqtt/topics.ts'
import type { Part, Session } from '../session.ts'
import { BROKER_NAME, MqttDevices } from './devices.ts'
import { LinkedSite } from './linked-site.ts'
import { LocalDuplicates } from './local-duplicates.ts'
import { Proxies } from './proxies.ts'
import { RemoteCalls } from './remote-calls.ts'

/**
 * Subscribes to the groups, devices and sites that the options list. The proxies exit at the end of
 * the session.
 */
export const startInbound: Part = (session) => {
  const { groups, devices, sites } = session.settings
  const proxies = new Proxies(session)
  for (const group of groups) relayShouts(session, proxies, group)
  if (devices.length > 0) new MqttDevices(session, proxies).start()
  if (sites.length === 0) return
  const shared = {
    proxies,
    calls: new RemoteCalls(session),
    localDuplicates: new LocalDuplicates(session),
  }
  for (const site of sites) new LinkedSite(session, site, shared).start()
}

/** Clients of the broker shout through one proxy, which enters with the first shout. */
function relayShouts(session: Session, proxies: Proxies, group: string): void {
  const topic = topicOf({ kind: 'site-shout', site: session.settings.site, group })
  session.subscribe(topic, { retained: false }, (message) => {
    const content = decodeShout(message)
    if (!proxies.has(BROKER_NAME)) proxies.create(BROKER_NAME, { isCounted: false })?.start()
    proxies.shout(BROKER_NAME, { group, content })
  })
}
