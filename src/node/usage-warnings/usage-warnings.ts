// Warns a program of a trap that it has run into: once, with its line, and also without a listener.

import type { CalledMethod } from '../../base/call-site.ts'
import { type CallSite, captureSite } from '../../base/call-site.ts'
import { requireInternals } from '../../base/internals.ts'
import { framesOf, isOfLyre, userPlaceOf } from '../../base/stack-frames.ts'
import { sanitize } from '../../base/wording.ts'
import type { WarningEvent } from '../reporting/warning-event.ts'
import type { WarningNode } from '../reporting/warnings.ts'

const USAGE_WARNING_CODES = [
  'buffer-changed',
  'values-unread',
  'events-missed',
  'queue-long',
  'shout-early',
  'work-unsent',
  'level-unknown',
  'peer-undefined',
  'group-wildcard',
  'loop-unawaited',
  'date-as-string',
  'feed-unfetched',
  'entry-failed',
  'export-uncertain',
] as const

type UsageWarningCode = (typeof USAGE_WARNING_CODES)[number]

/** The node internals that usageWarningsOf() needs. */
export interface WithUsageWarnings {
  readonly usageWarnings: UsageWarnings
}

export function usageWarningsOf(node: object): UsageWarnings {
  return requireInternals<WithUsageWarnings>(node).usageWarnings
}

/** Whether a warning is one of these. */
export function isUsageWarning({ code }: { readonly code: string }): boolean {
  return USAGE_WARNING_CODES.some((known) => known === code)
}

/**
 * Whether Lyre itself has called a function that has no internal entry, such as use(). Advice about
 * code is of no use to the user of a command. Messages and values need no stack (sender.ts).
 */
export function isOwnCall({ stack }: CallSite): boolean {
  return isOfLyre(framesOf(stack)[0] ?? '')
}

/** The mistakes of one node's program. */
export class UsageWarnings {
  /** Begins each printed warning. */
  label = 'lyre'
  /** Set once the process exits, when a handler of `warning` may write too late. */
  printAtExit: ((line: string) => void) | undefined
  /** The last warning that `printAtExit` has got. */
  lastPrinted: WarningEvent | undefined
  readonly #node: WarningNode
  readonly #surface: (error: unknown) => void
  /** The last topic of each code. */
  readonly #warned: Partial<Record<UsageWarningCode, string>> = {}

  /** @param surface reports an error that a handler threw. */
  constructor(node: WarningNode, surface: (error: unknown) => void) {
    this.#node = node
    this.#surface = surface
  }

  hasWarned(code: UsageWarningCode): boolean {
    return code in this.#warned
  }

  /**
   * Warns at once, so the program's handlers run.
   * @param topic another one than last time warns again.
   */
  warn(code: UsageWarningCode, advice: string, site: CallSite, topic = ''): void {
    if (this.#warned[code] === topic) return
    this.#warned[code] = topic

    const sourceLocation = userPlaceOf(site.stack)
    const text = sourceLocation === undefined ? advice : `${advice} (at ${sourceLocation})`
    const warning: WarningEvent = { type: 'warning', code, text, causes: [] }
    const line = `${this.label}: ${text}`
    if (this.printAtExit !== undefined) {
      this.lastPrinted = warning
      this.printAtExit(sanitize(line))
    }

    try {
      const isHeard = this.#node.emit('warning', warning)
      // biome-ignore lint/style/noRestrictedGlobals: a program may listen to no warning.
      if (!isHeard && warning !== this.lastPrinted) console.warn(line)
    } catch (error) {
      this.#surface(error)
    }
  }

  /**
   * Warns in a later turn of the call that runs now, unless Lyre itself has made it.
   * @param method the function that the program has called.
   */
  warnOfCall(code: UsageWarningCode, advice: string, method: CalledMethod): void {
    if (this.hasWarned(code)) return
    const site = captureSite(method)
    if (!isOwnCall(site)) this.warnSoon(code, advice, site)
  }

  /** Warns in a later turn, for code that a handler must not interrupt. */
  warnSoon(code: UsageWarningCode, advice: string, site: CallSite): void {
    if (!this.hasWarned(code)) this.#node.clock.defer(() => this.warn(code, advice, site))
  }
}
