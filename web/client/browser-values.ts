// typedValues() in a tab.

import { createWarning } from '../../src/base/warn.ts'
import { UsageError } from '../../src/errors.ts'
import type { TypedValueEvent, TypedValues } from '../../src/node/typed/typed-values.ts'
import {
  type InputAt,
  type KeyOf,
  type KeySchemas,
  KeyValidators,
} from '../../src/node/values/key-validators.ts'
import {
  type InvalidHandler,
  topicOf,
  ValidatedValues,
} from '../../src/node/values/validated-values.ts'
import type { ValueOptions } from '../../src/node/values/values.ts'
import type { JoinedTab } from './browser-lyre.ts'
import { callsOf } from './tab-calls.ts'
import { servicesOf } from './tab-services.ts'
import { checkWrite } from './typed-writes.ts'

/** The result of typedValues(). Its methods are those of the tab, for keys with a validator. */
export interface BrowserValues<Keys> extends Pick<TypedValues<Keys>, 'values'> {
  readonly lyre: JoinedTab
  /**
   * Undefined deletes the value.
   * @throws UsageError if the key or the value is invalid.
   */
  set<Key extends KeyOf<Keys>>(
    key: Key,
    value: InputAt<Keys, Key> | undefined,
    options?: ValueOptions,
  ): Promise<void>
  on(type: 'value', handler: (event: TypedValueEvent<Keys>) => void): this
  off(type: 'value', handler: (event: TypedValueEvent<Keys>) => void): this
}

/** By tab and validators, so that a component may call typedValues() in each render. */
const known = new WeakMap<JoinedTab, WeakMap<KeySchemas, object>>()

/**
 * The live values of a tab with types: `typedValues(lyre, { limit: z.number() })`. A value of a
 * peer that fails its validator is hidden, and the tab warns with `value-invalid`.
 * @throws UsageError if a pattern or a validator is wrong.
 */
export function typedValues<Keys extends KeySchemas>(
  lyre: JoinedTab,
  keys: Keys,
): BrowserValues<Keys> {
  if (typeof lyre?.values !== 'function') {
    throw new UsageError('typedValues() takes the result of await join(), and validators of keys')
  }

  const ofTab = known.get(lyre) ?? new WeakMap<KeySchemas, object>()
  known.set(lyre, ofTab)
  if (!ofTab.has(keys)) ofTab.set(keys, createValues(lyre, new KeyValidators(keys)))
  return ofTab.get(keys) as BrowserValues<Keys>
}

/** A plain object, because private fields fail behind the Proxy of a framework. */
function createValues(lyre: JoinedTab, validators: KeyValidators): object {
  const validated = new ValidatedValues(lyre, validators, warnOnce(lyre, validators))
  return {
    lyre,
    values: (key?: string) => validated.values(key),
    async set(key: string, value: unknown, options?: ValueOptions): Promise<void> {
      validators.checkKey(key)
      const sent = value === undefined ? undefined : checkWrite(validators, key, value)
      const calls = callsOf.get(lyre)
      for (const name of validators.patterns) {
        if (calls) servicesOf(calls).describeValue(name, validators.declaredFor(name))
      }
      await lyre.set(key, sent, options)
    },
    on(...given: Parameters<ValidatedValues['on']>): object {
      validated.on(...given)
      return this
    },
    off(...given: Parameters<ValidatedValues['off']>): object {
      validated.off(...given)
      return this
    },
  }
}

/** Warns of a peer's key only once, until its value is valid or gone. */
function warnOnce(lyre: JoinedTab, validators: KeyValidators): InvalidHandler {
  const reported = new Set<string>()
  lyre.on('value', (event) => {
    const { key, value } = event
    if (!reported.has(topicOf(event))) return
    if (value !== undefined && validators.validate(key, value).failure !== undefined) return
    reported.delete(topicOf(event))
  })

  return (found, text) => {
    if (reported.has(topicOf(found))) return
    reported.add(topicOf(found))
    // Later, because a framework may be rendering now.
    queueMicrotask(() => {
      const warning = createWarning('value-invalid', text)
      if (!lyre.emit('warning', warning)) console.warn(text)
    })
  }
}
