// Notices a group whose name has a wildcard of MQTT, NATS or zenoh, which is ordinary text here.

import type { CalledMethod } from '../../base/call-site.ts'
import { captureSite } from '../../base/call-site.ts'
import type { UsageWarnings } from './usage-warnings.ts'

const MQTT_WILDCARD = /(?:^|\/)[#+](?:\/|$)/
/** A lone `*` is left out, because programs use it as the name of a group for all nodes. */
const OTHER_WILDCARD = /(?!^\*$)(?:^|[./])(?:\*\*?(?:[./]|$)|>$)/

/** @param method the function that the program has called. */
export function warnOfWildcard(
  usageWarnings: UsageWarnings,
  group: string,
  method: CalledMethod,
): void {
  const isOfMqtt = MQTT_WILDCARD.test(group)
  if (!(isOfMqtt || OTHER_WILDCARD.test(group)) || usageWarnings.hasWarned('group-wildcard')) return

  const signs = isOfMqtt ? '# and +' : '* and >'
  const text = `${signs} are no wildcards in the group ${group}, which matches only that very name: name each group, or use live values, where want() takes * as a wildcard`
  usageWarnings.warnSoon('group-wildcard', text, captureSite(method))
}
