// Deletes the retained messages of a node that will not come back.
// Spec: mqtt.md.

import { EMPTY, FORGOTTEN, isOnline } from '../../../protocol/mqtt/payloads.ts'
import { isAsleep } from '../../../protocol/mqtt/sleeping-nodes.ts'
import { ANY, topicOf } from '../../../protocol/mqtt/topics.ts'
import { fits, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import {
  checkNode,
  copyOptions,
  type Lyre,
  NetworkError,
  onAbort,
  refuseUnknownOptions,
  Scope,
  UsageError,
} from '../kit.ts'
import { loadConnect } from './client.ts'
import { openConnection, readStored } from './connection.ts'
import { readParts } from './home-assistant-retained.ts'
import { BROKER_OPTIONS, checkBroker, checkDiscoveryPrefix } from './options.ts'
import { BridgeReports } from './problem-reports.ts'
import type { Connection } from './session.ts'
import type { MqttBrokerOptions } from './types.ts'

/**
 * Deletes the status, the info and the values of a node from the broker, and its device from Home
 * Assistant. A running bridge is not disconnected. `lyre` only provides the clock, and need not be
 * started.
 * @returns the number of deleted topics; 0 if the broker knows no such node.
 * @throws UsageError if an argument is wrong or the node is online; NetworkError if the broker is
 *   unreachable or refuses.
 */
export async function forgetMqttNode(
  lyre: Lyre,
  name: string,
  options: MqttBrokerOptions,
): Promise<number> {
  checkNode(lyre, 'forgetMqttNode()')
  refuseUnknownOptions('forgetMqttNode()', options, BROKER_OPTIONS)
  const broker = checkBroker(options)
  const prefix = checkDiscoveryPrefix(options)
  if (typeof name !== 'string' || name === '' || !fits(name, TEXT_BYTES_MAX)) {
    throw new UsageError(`the name of a node is a string of 1 to ${TEXT_BYTES_MAX} bytes`)
  }

  const { signal, connect = await loadConnect() } = copyOptions(options, BROKER_OPTIONS)
  const reports = new BridgeReports(Scope.overRestarts(lyre), '')
  const opened = await openConnection(
    { lyre, broker: { ...broker, connect }, reports },
    'visitor',
    signal,
  )
  if ('kind' in opened) {
    signal?.throwIfAborted()
    throw new NetworkError(opened.text)
  }

  const unlisten = onAbort(signal, () => void opened.close())
  try {
    const count = await forget(opened, broker.site, name, prefix)
    signal?.throwIfAborted()
    if (opened.signal.aborted) throw new NetworkError((await opened.ended).text)
    if (reports.out.dropped === 0) return count
    throw new NetworkError(
      `the broker at ${broker.url} refuses to delete ${reports.out.dropped} topics of ${name}: check its access rules`,
    )
  } finally {
    unlisten()
    await opened.close()
    await reports.delivered()
  }
}

async function forget(
  connection: Connection,
  site: string,
  node: string,
  prefix: string,
): Promise<number> {
  const statuses = [topicOf({ kind: 'site-status', site }), topicOf({ kind: 'status', site, node })]
  const stored = await readStored(connection, [
    ...statuses,
    topicOf({ kind: 'info', site, node }),
    topicOf({ kind: 'value', site, node, key: ANY }),
  ])
  const parts = await readParts(connection, { site, name: node }, prefix)

  const storedStatuses = statuses.map((topic) => stored.get(topic) ?? EMPTY)
  if (storedStatuses.every(isOnline) && !storedStatuses.some(isAsleep)) {
    throw new UsageError(`${node} is online at ${site}: stop it first`)
  }

  // Delete the discovery parts in reverse order, so that a retry still finds those that an
  // interrupted attempt left behind.
  const configs = Array.from(parts.values(), ({ topic }) => topic).reverse()
  // The status goes first, or a running bridge would publish the values of a sleeping node again.
  const own = new Set([...statuses.filter((topic) => stored.has(topic)), ...stored.keys()])
  const topics = [...own, ...configs].filter((topic) => topic !== statuses[0])

  for (const topic of topics) connection.retain(topic, topic === statuses[1] ? FORGOTTEN : EMPTY)
  await connection.settled()
  return topics.length
}
