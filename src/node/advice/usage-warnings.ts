// Warns a program of a trap that it has run into: once, with its line, and also without a listener.

import { type CallSite, captureSite } from '../../base/call-site.ts'
import { NodeRegistry } from '../../base/node-registry.ts'
import { userPlaceOf } from '../../base/stack-frames.ts'
import { createWarning, warn } from '../../base/warn.ts'
import { sanitize } from '../../base/wording.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import type { WarningNode } from '../warnings/warnings.ts'

const USAGE_WARNING_CODES = [
  'values-unread',
  'events-missed',
  'queue-long',
  'work-unsent',
  'level-unknown',
  'group-wildcard',
  'date-as-string',
  'feed-unfetched',
  'entry-failed',
  'export-uncertain',
] as const

type UsageWarningCode = (typeof USAGE_WARNING_CODES)[number]

export const USAGE_WARNINGS = new NodeRegistry<UsageWarnings>()

export function usageWarningsOf(node: object): UsageWarnings {
  return USAGE_WARNINGS.require(node)
}

/** Whether a warning is one of these. */
export function isUsageWarning({ code }: { readonly code: string }): boolean {
  return USAGE_WARNING_CODES.some((known) => known === code)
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
  readonly #hasProgram: boolean
  readonly #surface: (error: unknown) => void
  /** The last topic of each code. */
  readonly #warned: Partial<Record<UsageWarningCode, string>> = {}

  /**
   * @param hasProgram false for Lyre's own nodes. Advice about code is of no use to their users.
   * @param surface reports an error that a handler threw.
   */
  constructor(node: WarningNode, hasProgram: boolean, surface: (error: unknown) => void) {
    this.#hasProgram = hasProgram
    this.#node = node
    this.#surface = surface
  }

  /** Whether this warning may still come, so that a check for it is worth its time. */
  mayWarn(code: UsageWarningCode): boolean {
    return this.#hasProgram && !(code in this.#warned)
  }

  /**
   * Warns at once, so the program's handlers run.
   * @param topic another one than last time warns again.
   */
  warn(code: UsageWarningCode, advice: string, site: CallSite = {}, topic = ''): void {
    if (!this.#hasProgram || this.#warned[code] === topic) return
    this.#warned[code] = topic

    const sourceLocation = userPlaceOf(site.stack)
    const text = sourceLocation === undefined ? advice : `${advice} (at ${sourceLocation})`
    const warning: WarningEvent = createWarning(code, text)
    try {
      if (this.printAtExit === undefined) warn(this.#node, warning, this.label)
      else {
        this.lastPrinted = warning
        this.printAtExit(sanitize(`${this.label}: ${text}`))
        this.#node.emit('warning', warning)
      }
    } catch (error) {
      this.#surface(error)
    }
  }

  /**
   * Warns in a later turn, for code that a handler must not interrupt.
   * @param site default: the call of the program that runs now.
   */
  warnSoon(code: UsageWarningCode, advice: string, site?: CallSite): void {
    if (!this.mayWarn(code)) return
    const origin = site ?? captureSite()
    this.#node.clock.defer(() => this.warn(code, advice, origin))
  }
}
