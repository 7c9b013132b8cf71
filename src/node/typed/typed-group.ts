// typedGroup(): publish and subscribe with objects that a validator checks.

import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { checkNodeOfAnyCopy } from '../../base/argument-checks.ts'
import { type Subscription, subscription } from '../../base/closable.ts'
import type { SchemaInput, SchemaOutput, StandardSchema } from '../../base/standard-schema.ts'
import { UsageError } from '../../errors.ts'
import type { LyreEvents } from '../events/events.ts'
import type { Lyre } from '../lyre.ts'
import { checkGroup } from '../sender.ts'
import { validatorsOf } from '../values/key-validators.ts'
import { DroppedShouts } from './dropped-shouts.ts'
import { ShoutCodec } from './shout-codec.ts'

/** A shout that has passed its validator. */
export interface TypedShout<Value> {
  readonly peer: Peer
  readonly value: Value
}

/** The result of typedGroup(). */
export interface TypedGroup<Input, Output = Input> {
  /**
   * Sends a value to all peers in the group, as `lyre.shout()` does.
   * @returns the number of peers for which it was queued.
   * @throws UsageError if the value is invalid, or if a call could not carry it either.
   */
  shout(value: Input): number
  /**
   * Joins the group, and calls `listener` for each valid shout. Closing the result only removes the
   * listener, because other code may need the group too. Call `lyre.leave()` to leave it.
   */
  subscribe(listener: (message: TypedShout<Output>) => void): Subscription
}

/**
 * Shouts and receives objects: `typedGroup(lyre, 'orders', z.object({ id: z.number() }))`. Each
 * shout is one frame of JSON if that delivers its value, so `lyre send` and C Zyre can take part.
 * Other values, such as bytes, travel as in a call. An invalid shout of a peer reaches no listener,
 * and the node reports `shout-invalid`.
 * @param schema a synchronous validator. The fields that it strips are not sent.
 * @throws UsageError if an argument is wrong.
 */
export function typedGroup<Schema extends StandardSchema>(
  lyre: Lyre,
  group: string,
  schema: Schema,
): TypedGroup<SchemaInput<Schema>, SchemaOutput<Schema>> {
  checkNodeOfAnyCopy(lyre, 'typedGroup()')
  const validators = validatorsOf(schema)
  if (validators === undefined)
    throw new UsageError('typedGroup() takes the node, the name of a group and a validator')
  checkGroup(group)

  const codec = new ShoutCodec(lyre, group, validators)

  return {
    shout: (value) => lyre.shout(group, codec.encode(value)),

    subscribe(listener) {
      if (typeof listener !== 'function') throw new UsageError('subscribe() takes a function')
      lyre.join(group)
      const dropped = new DroppedShouts(lyre, group)
      const handle: LyreEvents['shout'] = ({ peer, group: to, content }) => {
        if (to !== group) return undefined
        const received = codec.decode(content)
        if (received.failure !== undefined) return dropped.add(peer, content, received.failure)
        dropped.letExpire(peer.name)
        return listener({ peer, value: received.value as SchemaOutput<Schema> })
      }

      lyre.on('shout', handle)
      return subscription(() => {
        lyre.off('shout', handle)
        dropped.close()
      })
    },
  }
}
