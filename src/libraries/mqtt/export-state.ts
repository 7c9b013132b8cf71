// Keeps the status, the info and the values of each node on the broker.
// Spec: mqtt.md.

import {
  type BridgedValue,
  EMPTY,
  encodeJson,
  encodeStatus,
  encodeValue,
  isOnline,
  VALUE_GONE,
} from '../../../protocol/mqtt/payloads.ts'
import { ANY, parseTopic, topicOf } from '../../../protocol/mqtt/topics.ts'
import type { Message, Session } from './session.ts'

/** What this session has said about a node. */
interface Said {
  info?: string
  isOnline?: boolean
  readonly values: Map<string, BridgedValue>
}

/** Publishes each change, and corrects what the broker keeps from earlier connections. */
export function exportState(session: Session): Session['repeat'] {
  const {
    lyre,
    nodes,
    scope,
    settings: { site },
  } = session
  const saidOf = new Map<string, Said>()
  const sayStatus = (node: string, isHere: boolean) =>
    session.retain(topicOf({ kind: 'status', site, node }), encodeStatus(isHere))
  const clear = (node: string, key: string) =>
    session.retain(topicOf({ kind: 'value', site, node, key }), VALUE_GONE, EMPTY)

  const update = (node: string) => {
    const now = nodes.get(node)
    const said: Said = saidOf.get(node) ?? { values: new Map() }
    if (now === undefined) saidOf.delete(node)
    else {
      saidOf.set(node, said)
      const { uuid, groups, methods } = now
      const info = JSON.stringify([uuid, groups, methods])
      if (info !== said.info) {
        session.retain(topicOf({ kind: 'info', site, node }), encodeJson({ uuid, groups, methods }))
      }
      said.info = info
    }
    const isHere = now?.isOnline ?? false
    if (isHere !== said.isOnline) sayStatus(node, isHere)
    said.isOnline = isHere
    for (const key of said.values.keys()) {
      if (now?.values.has(key)) continue
      said.values.delete(key)
      clear(node, key)
    }
    for (const [key, value] of now?.values ?? []) {
      if (said.values.get(key) === value) continue
      said.values.set(key, value)
      const body = encodeValue(value, lyre.clock.uptime())
      const topic = topicOf({ kind: 'value', site, node, key })
      if (!session.retain(topic, body)) session.retain(topic, EMPTY)
    }
  }

  const correct = (message: Message) => {
    const topic = message.isStored ? parseTopic(message.topic) : undefined
    if (topic?.kind === 'status' && !saidOf.has(topic.node) && isOnline(message)) {
      sayStatus(topic.node, false)
    } else if (topic?.kind === 'value' && !saidOf.get(topic.node)?.values.has(topic.key)) {
      clear(topic.node, topic.key)
    }
  }

  session.subscribe(topicOf({ kind: 'status', site, node: ANY }), { retained: true }, correct)
  session.subscribe(
    topicOf({ kind: 'value', site, node: ANY, key: ANY }),
    { retained: true },
    correct,
  )
  for (const name of nodes.names()) update(name)
  scope.own(nodes.watch(update))
  return (node) => {
    for (const name of node === undefined ? nodes.names() : [node]) {
      saidOf.delete(name)
      update(name)
    }
  }
}
