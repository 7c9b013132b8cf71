// Only a sealed network replaces code, because anybody can offer files in an open one.

import { type Lyre, UsageError } from '../../kit.ts'
import type { UpdateOptions } from './options.ts'

const singleFetches = new WeakSet<UpdateOptions>()

/**
 * Marks the options of a caller that takes the present offers and then ends. That is a fetch which
 * a person has asked for, so it also works in an open network, unless it runs a command.
 */
export function asSingleFetch(options: UpdateOptions): UpdateOptions {
  singleFetches.add(options)
  return options
}

/** @throws UsageError if these updates need a key that the node lacks. */
export function checkSealed(lyre: Lyre, options: UpdateOptions): void {
  const subject = subjectOf(options)
  if (lyre.isSealed || subject === undefined) return
  throw new UsageError(
    `${subject} needs a sealed network, because anybody can offer files in an open one: run lyre secure, or set networkKey (--key)`,
  )
}

function subjectOf(options: UpdateOptions): string | undefined {
  if (options.trial !== undefined) return 'a trial (--then)'
  if (options.check !== undefined) return 'a check (--check)'
  return singleFetches.has(options) ? undefined : 'updates() (--watch --atomic)'
}
