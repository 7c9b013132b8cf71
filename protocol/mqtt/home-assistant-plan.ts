// Decides what a bridge publishes when the entities of a node change.
// Spec: home-assistant.md 4.

import { NEVER } from '../base/time.ts'
import {
  type Announced,
  type AnnouncedEntity,
  bytesOf,
  componentOf,
  configTopic,
  encodeDiscovery,
} from './home-assistant.ts'
import { type DescribedNode, describe } from './home-assistant-entities.ts'
import { type Arrangement, arrange, isSame, type PartOptions } from './home-assistant-parts.ts'
import { decodeLevel, parseTopic } from './topics.ts'

/**
 * How long an entity outlives its value. Removal loses the user's settings, and a restarted node
 * needs time for its first reading.
 */
export const GRACE_MS = 600_000
/** The most entities of one node, and therefore also the most parts. */
export const ENTITIES_MAX = 1_024

/** The options of planDiscovery(). */
export interface PlanOptions extends PartOptions {
  readonly now: number
  readonly prefix: string
  /**
   * False while the node is gone and only its `keepMs` values remain; then no entity is due for
   * removal.
   */
  readonly isHere: boolean
  /**
   * False if the bridge has never met the node. Then existing entities stay unchanged, and only new
   * ones are added.
   */
  readonly hasHints: boolean
  /**
   * Whether the bridge exports a value. If not, its entity is kept, because the bridge cannot see
   * whether the node still has it.
   */
  isListed(key: string, group: string | undefined): boolean
}

/** The result of planDiscovery(). */
export interface DiscoveryPlan extends Arrangement {
  /** When an entity is due for removal. */
  readonly dueAt: number
  /** A sentence for each thing that Home Assistant does not get. */
  readonly problems: readonly string[]
}

/** Plans the messages that bring Home Assistant's entities (`former`) in line with the node. */
export function planDiscovery(
  node: DescribedNode,
  former: Announced,
  options: PlanOptions,
): DiscoveryPlan {
  const { now, isHere, hasHints, isListed } = options
  const { entities, hidden, held, problems } = describe(node)

  const all = new Map<string, AnnouncedEntity>()
  for (const [id, entity] of entities) all.set(id, { entity })
  for (const [id, { entity, missedAt = now }] of former) {
    if (hasHints && (entities.has(id) || hidden.has(id))) continue
    const { state_topic: topic, lyre_group: level } = entity
    const group = typeof level === 'string' ? decodeLevel(level) : undefined
    const state = parseTopic(String(topic))
    const isUnseen = !isHere || (state?.kind === 'value' && !isListed(state.key, group))
    if (isUnseen || held.has(id)) all.set(id, { entity })
    else if (now < missedAt + GRACE_MS) all.set(id, { entity, missedAt })
  }

  if (entities.size > ENTITIES_MAX) {
    problems.push(
      `${node.name} has too many values and fields for Home Assistant: hide some with hints`,
    )
  }
  const wanted = new Map([...all].slice(0, ENTITIES_MAX))
  problems.push(...dropTooLarge(node, former, wanted, options))

  const missed = Array.from(wanted.values(), ({ missedAt = NEVER }) => missedAt)
  const dueAt = Math.min(NEVER, ...missed) + GRACE_MS
  return { ...arrange(node, former, wanted, options), dueAt, problems }
}

/**
 * Reverts each new or changed entity that fits into no message (home-assistant.md 1.4).
 * @returns the problem, if there is one.
 */
function dropTooLarge(
  node: DescribedNode,
  former: Announced,
  wanted: Map<string, AnnouncedEntity>,
  { prefix, bytesMax }: PlanOptions,
): string[] {
  const emptyBytes = encodeDiscovery(node, []).payload.length
  let problem: string | undefined
  for (const [id, { entity }] of wanted) {
    const known = former.get(id)
    if (isSame(known?.entity, entity)) continue
    const bytes = emptyBytes + bytesOf(componentOf(node, id, entity))
    if (bytes <= bytesMax) continue
    if (known === undefined) wanted.delete(id)
    else wanted.set(id, { entity: known.entity })
    const { name } = entity
    const topic = configTopic(node.site, node.name, prefix)
    problem ??= `a message to ${topic} is too large even with only the entity ${name}: it has ${bytes} bytes, and the broker takes ${Math.max(0, bytesMax)}. Raise the limit of the broker`
  }
  return problem === undefined ? [] : [problem]
}
