// The discovery message of a node, and what has to be published when its entities change.
// Spec: home-assistant.md.

import { utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { isObject } from '../base/plain-data.ts'
import { NEVER } from '../base/time.ts'
import { type DescribedNode, describe, type Entity, idOf } from './home-assistant-entities.ts'
import { PLATFORMS } from './home-assistant-hints.ts'
import { type Body, decodeJson, encodeJson } from './payloads.ts'
import { HOME_ASSISTANT, ROOT, topicOf } from './topics.ts'

/** Home Assistant says `online` there when it has started. */
export const BIRTH_TOPIC = `${HOME_ASSISTANT}/status`
/** How long an entity outlives its value. A removal loses what its user has set, and a node that restarts measures only later. */
export const GRACE_MS = 600_000
/** It leaves room in a message for the entities that are removed. */
const ENTITIES_BYTES_MAX = 163_840

/** The entities that Home Assistant has of a node, by their ids. */
export type Announced = ReadonlyMap<string, AnnouncedEntity>

interface AnnouncedEntity {
  readonly entity: Entity
  /** Since when the node is here without it. */
  readonly missedAt?: number
}

/** The result of planDiscovery(). */
export interface DiscoveryPlan {
  /** Pass it to the next call. */
  readonly announced: Announced
  /** The messages to retain, in this order. Empty if Home Assistant is up to date. */
  readonly bodies: readonly Body[]
  /** When an entity is due for removal. */
  readonly dueAt: number
  /** A sentence for each thing that Home Assistant does not get. */
  readonly problems: readonly string[]
}

/** The topic of the discovery message of a node (home-assistant.md 1.1). */
export function configTopic(site: string, name: string): string {
  return `${HOME_ASSISTANT}/device/${deviceIdOf({ site, name })}/config`
}

/** The entities in a message that the broker has kept. Anything that no bridge has written is left out. */
export function readAnnounced(body: Body): Announced {
  const announced = new Map<string, AnnouncedEntity>()
  for (const [key, component] of Object.entries(componentsIn(body))) {
    const { unique_id: uniqueId, ...entity } = Object(component)
    const [id = '', platform] = key.split('-')
    const isOurs = typeof uniqueId === 'string' && uniqueId.endsWith(`_${id}`)
    const isFlat = !Object.values(entity).some(isObject)
    if (isOurs && isFlat && platform === entity.platform && PLATFORMS.includes(entity.platform)) {
      announced.set(id, { entity })
    }
  }
  return announced
}

function componentsIn(body: Body): object {
  try {
    return Object(Object(decodeJson(body)).components)
  } catch (error) {
    if (error instanceof WireError) return {}
    throw error
  }
}

/**
 * Compares a node with what Home Assistant has of it (home-assistant.md 4).
 * @param options `isHere`: false while only its kept values are here; then no entity is due for removal.
 */
export function planDiscovery(
  node: DescribedNode,
  former: Announced,
  { now, isHere }: { readonly now: number; readonly isHere: boolean },
): DiscoveryPlan {
  const { entities, hidden, held, problems } = describe(node)
  const wanted = new Map<string, AnnouncedEntity>()
  for (const [id, entity] of entities) wanted.set(id, { entity })
  for (const [id, { entity, missedAt = now }] of former) {
    if (entities.has(id) || hidden.has(id)) continue
    if (!isHere || held.has(id)) wanted.set(id, { entity })
    else if (now < missedAt + GRACE_MS) wanted.set(id, { entity, missedAt })
  }
  const announced = withinLimit(node, wanted)
  const lostCount = [...entities.keys()].filter((id) => !announced.has(id)).length
  if (lostCount > 0) {
    problems.push(
      `${node.name} has too many values and fields for Home Assistant: hide some with hints`,
    )
  }
  const missed = Array.from(announced.values(), ({ missedAt = NEVER }) => missedAt)
  const dueAt = Math.min(NEVER, ...missed) + GRACE_MS
  return { announced, bodies: changesOf(node, former, announced), dueAt, problems }
}

/** The discovery message with these entities. */
export function encodeDiscovery(node: Names, announced: Announced): Body {
  return encodeDevice(node, componentsOf(node, announced))
}

type Names = Pick<DescribedNode, 'site' | 'name'>
type Components = Record<string, Entity>

function changesOf(node: Names, former: Announced, announced: Announced): Body[] {
  const [before, after] = [componentsOf(node, former), componentsOf(node, announced)]
  if (JSON.stringify(before) === JSON.stringify(after)) return []
  const removed = Object.entries(before).filter(([key]) => !(key in after))
  if (removed.length === 0) return [encodeDevice(node, after)]
  const removals = Object.fromEntries(removed.map(([key, { platform }]) => [key, { platform }]))
  return [encodeDevice(node, { ...removals, ...after }), encodeDevice(node, after)]
}

/** The key has the platform, so that one message can remove a binary sensor and add a switch in its place. */
function componentsOf(node: Names, announced: Announced): Components {
  const deviceId = deviceIdOf(node)
  const sorted = [...announced].sort(([one], [other]) => (one < other ? -1 : 1))
  return Object.fromEntries(
    sorted.map(([id, { entity }]) => [
      `${id}-${entity.platform}`,
      { ...entity, unique_id: `${deviceId}_${id}` },
    ]),
  )
}

function withinLimit(node: Names, wanted: Announced): Announced {
  const uniqueIdBytes = deviceIdOf(node).length
  let bytes = 0
  const fitting = [...wanted].filter(([id, { entity }]) => {
    bytes += uniqueIdBytes + 2 * id.length + utf8(JSON.stringify(entity)).length
    return bytes <= ENTITIES_BYTES_MAX
  })
  return new Map(fitting)
}

function encodeDevice(node: Names, components: Components): Body {
  const { site, name } = node
  return encodeJson({
    device: { identifiers: [deviceIdOf(node)], name, model: `Lyre node at ${site}` },
    origin: { name: 'Lyre' },
    availability: [
      { topic: topicOf({ kind: 'site-status', site }) },
      { topic: topicOf({ kind: 'status', site, node: name }) },
    ],
    availability_mode: 'all',
    components,
  })
}

function deviceIdOf({ site, name }: Names): string {
  return `${ROOT}_${idOf(site, name)}`
}
