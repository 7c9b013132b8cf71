// Notices a group whose name has a wildcard of MQTT, NATS or zenoh, which is ordinary text here.

import type { UsageWarnings } from './usage-warnings.ts'

const MQTT_WILDCARD = /(?:^|\/)[#+](?:\/|$)/
/** A lone `*` is left out, because programs use it as the name of a group for all nodes. */
const OTHER_WILDCARD = /(?!^\*$)(?:^|[./])(?:\*\*?(?:[./]|$)|>$)/

export function warnOfWildcard(usageWarnings: UsageWarnings, group: string): void {
  const isOfMqtt = MQTT_WILDCARD.test(group)
  if (!(isOfMqtt || OTHER_WILDCARD.test(group)) || !usageWarnings.mayWarn('group-wildcard')) return

  const signs = isOfMqtt ? '# and +' : '* and >'
  const text = `${signs} are no wildcards in the group ${group}, which matches only that very name: name each group, or use live values, where want() takes * as a wildcard`
  usageWarnings.warnSoon('group-wildcard', text)
}
