// Catches sensors that wake, set a value with `keepMs`, and stop as soon as they have one peer.
// That peer is the program's node, because the bridge's listener node connects only to the nodes
// that the program's node has met.
// Spec: mqtt.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import { HINT_PREFIX, isUnnamed } from '../../../protocol/mqtt/mqtt.ts'
import type { ValueChange } from '../../../protocol/values/peer-values.ts'
import { BRIDGED_HEADER } from '../../../protocol/zre/zre.ts'
import { type Scope, wantUnseen } from '../kit.ts'
import type { SiteNodes } from './site-nodes.ts'

/**
 * How long to wait after a sensor exits, so that the listener node has received everything that the
 * sensor sent to it.
 */
const SETTLE_MS = 200
const SUBSCRIPTIONS_MAX = 8

/** When a sensor exits, passes on the `keepMs` values that only the program's node has received. */
export function catchBriefVisits(
  scope: Scope,
  subscriptions: readonly string[],
  nodes: SiteNodes,
): void {
  const { lyre } = scope
  const visits = new Map<Uuid, Map<string, ValueChange & { readonly at: number }>>()

  const handleChange = (change: ValueChange) => {
    const { peer, key, value, keepMs } = change
    if (lyre.peer(peer.uuid) === undefined) return
    if (value === undefined || (keepMs === 0 && !key.startsWith(HINT_PREFIX))) {
      visits.get(peer.uuid)?.delete(key)
      return
    }
    const changes = visits.get(peer.uuid) ?? new Map()
    visits.set(peer.uuid, changes.set(key, { ...change, at: lyre.clock.now() }))
  }

  // Fall back to `*` if there are many patterns: a node's subscriptions are limited, and the
  // program and other libraries need some.
  scope.own(
    wantUnseen(
      lyre,
      subscriptions.length > SUBSCRIPTIONS_MAX ? ['*'] : subscriptions,
      handleChange,
    ),
  )

  scope.on(lyre, 'exit', ({ peer }) => {
    const changes = [...(visits.get(peer.uuid)?.values() ?? [])]
    visits.delete(peer.uuid)
    if (changes.length === 0 || Object.hasOwn(peer.headers, BRIDGED_HEADER)) return

    scope.after(SETTLE_MS, () => {
      const values = changes.map(({ key, value, group, keepMs, ageMs, at }) => {
        return [key, { value, group, keepMs, ageMs: ageMs + lyre.clock.now() - at }] as const
      })
      if (isUnnamed(peer)) nodes.skip(peer)
      else
        nodes.handleVisit({ ...peer, actor: peer }, { goneMs: SETTLE_MS, values: new Map(values) })
    })
  })
}
