// Finds the retained discovery messages of a node.
// Spec: home-assistant.md 4.3.

import { configTopic, type Names } from '../../../protocol/mqtt/home-assistant.ts'
import { ENTITIES_MAX } from '../../../protocol/mqtt/home-assistant-plan.ts'
import { readStored } from './connection.ts'
import type { Connection, Message } from './session.ts'

/**
 * How far to search past the last part found. Gaps occur: Home Assistant deletes a part when the
 * user deletes an entity in it.
 */
const GAP = { min: 2, max: 16 }

/**
 * The retained messages by part, in order. Topics are read by name: a wildcard would return all
 * devices, or on RabbitMQ none.
 */
export async function readParts(
  connection: Connection,
  { site, name }: Names,
  prefix: string,
): Promise<Map<number, Message>> {
  const parts = new Map<number, Message>()
  for (let start = 0, end = GAP.min; start < end; ) {
    const first = start
    const topics = Array.from({ length: end - first }, (_, at) =>
      configTopic(site, name, prefix, first + at),
    )
    const stored = await readStored(connection, topics)
    start = end
    for (const [at, topic] of topics.entries()) {
      const message = stored.get(topic)
      if (message === undefined || message.payload.length === 0) continue
      parts.set(first + at, message)
      const count = first + at + 1
      end = Math.min(count + Math.min(GAP.min * count, GAP.max), ENTITIES_MAX)
    }
  }
  return parts
}
