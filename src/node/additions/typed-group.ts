// typedGroup(): publish and subscribe with objects, which travel as one frame of plain JSON.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { jsonExcess, measureJson } from '../../../protocol/base/json-size.ts'
import { type Path, placeOf, toPlainData } from '../../../protocol/base/plain-data.ts'
import type { Peer } from '../../../protocol/peers/peer/peer-record.ts'
import { checkNodeOfAnyCopy } from '../../base/argument-checks.ts'
import { type Subscription, subscription } from '../../base/closable.ts'
import type { SchemaInput, SchemaOutput, StandardSchema } from '../../base/standard-schema.ts'
import { sanitize } from '../../base/wording.ts'
import { UsageError } from '../../errors.ts'
import type { Lyre } from '../lyre.ts'
import type { LyreEvents } from '../reporting/events.ts'
import { type WarningNode, Warnings } from '../reporting/warnings.ts'
import { checkGroup } from '../sender.ts'
import { warnOfDates } from '../usage-warnings/dates.ts'
import { type Validated, validatorsOf } from '../values/key-validators.ts'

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
   * @throws UsageError if the value is invalid, or if JSON cannot hold it.
   */
  shout(value: Input): number
  /**
   * Joins the group, and calls `listener` for each valid shout. Closing the result only removes the
   * listener, because other code may need the group too. Call `lyre.leave()` to leave it.
   */
  subscribe(listener: (message: TypedShout<Output>) => void): Subscription
}

/** It drops a byte order mark, which tools on Windows put before their JSON. */
const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true })

const DATE_REMEDY =
  '; JSON turns a Date into a string, so restore it with a validator such as z.coerce.date()'

/** All groups of a node share one rate limit. */
const warningsOfNodes = new WeakMap<Lyre, Warnings>()

/**
 * Shouts and receives objects: `typedGroup(lyre, 'orders', z.object({ id: z.number() }))`. Each
 * shout is one frame of JSON, so `lyre send` and C Zyre can take part. An invalid shout of a peer
 * reaches no listener, and the node warns with `shout-invalid`.
 * @param schema a synchronous validator, which sees each value after its round trip through JSON.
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

  const { jsonBytesMax } = lyre.limits
  const read = (content: readonly Uint8Array[]): Validated => {
    const parsed = parse(content, jsonBytesMax)
    return parsed.failure === undefined ? validators.validate(group, parsed.value) : parsed
  }

  return {
    shout(value) {
      const dates: Path[] = []
      const frame = encode(value, group, dates)
      const received = read([frame])
      if (received.failure !== undefined) {
        const isOfDate = dates.length > 0 && validators.validate(group, value).failure === undefined
        const reason = `${received.failure}${isOfDate ? DATE_REMEDY : ''}`
        throw new UsageError(`the shout to ${group} is not sent, because ${reason}`)
      }
      if (dates.length > 0) warnOfDates(lyre, `a shout to ${group}`, dates, received.value)
      return lyre.shout(group, frame)
    },

    subscribe(listener) {
      if (typeof listener !== 'function') throw new UsageError('subscribe() takes a function')
      const handle: LyreEvents['shout'] = ({ peer, group: to, content }) => {
        if (to !== group) return undefined
        const received = read(content)
        if (received.failure !== undefined)
          return warnOfInvalid(lyre, peer, group, received.failure)
        return listener({ peer, value: received.value as SchemaOutput<Schema> })
      }

      lyre.join(group)
      lyre.on('shout', handle)
      return subscription(() => void lyre.off('shout', handle))
    },
  }
}

/** @param dates gets the place of each Date. */
function encode(value: unknown, group: string, dates: Path[]): Uint8Array {
  const refuseBytes = (_: Uint8Array, path: Path): never => {
    throw new TypeError(`the bytes${placeOf(path)} are no JSON data: send them with lyre.shout()`)
  }

  try {
    const data = toPlainData(value, refuseBytes, dates)
    if (data === undefined) throw new TypeError('undefined is no JSON data')
    return utf8(JSON.stringify(data))
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw new UsageError(`the shout to ${group} is not sent, because ${reason}`, { cause })
  }
}

/** Never throws, and quotes none of the content, which may come from any peer. */
function parse([frame, ...others]: readonly Uint8Array[], bytesMax: number): Validated {
  if (frame === undefined || others.length > 0) return { failure: 'it is not exactly one frame' }
  const excess = jsonExcess(measureJson(frame), bytesMax)
  if (excess !== undefined) return { failure: `it has ${excess}` }

  try {
    return { value: JSON.parse(decoder.decode(frame)) }
  } catch {
    return { failure: 'it is not JSON' }
  }
}

/** Raises no problem, because a shout is over once it is ignored. */
function warnOfInvalid(lyre: Lyre, { name, uuid }: Peer, group: string, failure: string): void {
  const warnings = warningsOfNodes.get(lyre) ?? new Warnings(printingUnheard(lyre))
  warningsOfNodes.set(lyre, warnings)
  const text = `a shout of ${name} to ${group} is ignored, because ${failure}`
  warnings.emit('shout-invalid', text, { topic: `${group} ${name}`, peerUuid: uuid })
}

/** Without a problem and without a handler, the loss of a shout would leave no trace. */
function printingUnheard(lyre: Lyre): WarningNode {
  return {
    clock: lyre.clock,
    emit(type, warning) {
      const isHeard = lyre.emit(type, warning)
      // biome-ignore lint/style/noRestrictedGlobals: a program may listen to no warning.
      if (!isHeard) console.warn(`lyre: ${sanitize(warning.text)}`)
      return isHeard
    },
  }
}
