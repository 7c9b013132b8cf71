// Finds the discovery messages that the broker keeps of a node.
// Spec: home-assistant.md 4.3.

import { configTopic, type Names } from '../../../protocol/mqtt/home-assistant.ts'
import { ENTITIES_MAX } from '../../../protocol/mqtt/home-assistant-plan.ts'
import { readStored } from './connection.ts'
import type { Connection, Message } from './session.ts'

/** How far to look behind the last part. Home Assistant deletes a part when its user deletes one of the entities in it. */
const GAP = { min: 2, max: 16 }

/** The stored messages by part, in their order. A wildcard would bring all devices, and RabbitMQ would send nothing for it. */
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
