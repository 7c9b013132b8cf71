// Checks that a broker delivers retained messages. A broker may grant a subscription and still send
// none.

import { ROOT, topicOf } from '../../../protocol/mqtt/topics.ts'
import { pause, type Scope } from '../kit.ts'
import type { Broker } from './options.ts'
import type { Connection } from './session.ts'

/**
 * The delay before reading a retained message back, because some brokers store it a moment after
 * acknowledging it.
 */
const STORE_MS = 2_000
/** How often a bridge checks whether the broker's access rules were fixed. */
const POLL_MS = 60_000

/**
 * Raises a problem while this bridge cannot read back its own retained `online`, at most until
 * `scope` closes.
 */
export async function checkStored(
  scope: Scope,
  connection: Connection,
  { site, url }: Broker,
): Promise<void> {
  const status = topicOf({ kind: 'site-status', site })

  const isMissing = async (filter: string) => {
    let isFound = false
    const following = connection.follow(filter, ({ topic }) => {
      isFound ||= topic === status
    })
    const repair = await following.repair()
    following.close()
    return !isFound && repair !== 'incomplete' && !scope.isClosed
  }

  const raise = (cause: string) => {
    const text = `the broker at ${url} ${cause}. So devices appear only when they publish, and nodes that left while no bridge ran stay online`
    scope.raise('mqtt-broker', text, { subject: site, topic: site, severity: 'warning' })
  }

  const wildcard = status.replace(/[^/]+$/, '+')
  await pause(scope.lyre.clock, STORE_MS, scope.signal)
  if (scope.isClosed || !(await isMissing(wildcard))) return

  if (await isMissing(status)) {
    raise(
      `sends no retained messages of this site: let this user read and write all below ${ROOT}/ and the name of the site`,
    )
    do await pause(scope.lyre.clock, POLL_MS, scope.signal)
    while (!scope.isClosed && (await isMissing(status)))
    if (scope.isClosed) return
    scope.clear('mqtt-broker', site)
    if (!(await isMissing(wildcard))) return
  }

  if (!scope.isClosed) raise('sends no retained messages for wildcards, as RabbitMQ does not')
}
