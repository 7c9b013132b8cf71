// What a run notices about its programs that fails nothing: warnings, a hint, and real randomness.

import { isUsageWarning } from '../../../src/node/advice/usage-warnings.ts'
import type { WarningEvent } from '../../../src/node/warnings/warning-event.ts'
import type { ScenarioOutput } from '../plan-and-result-types.ts'
import { describeRealIo } from '../real-io-detector.ts'
import { userSite } from '../stack-traces.ts'

/** The warning of a run for that of a node, because a sweep hides what programs print. */
export function describeMistake({ code, text }: WarningEvent): string | undefined {
  // The error of a feed's handler is named by its line, and unsent work is the result of a fault.
  if (code === 'entry-failed' || code === 'work-unsent') return undefined
  return isUsageWarning({ code }) || code === 'value-unwanted' || code === 'option-unknown'
    ? text
    : undefined
}

export class RunNotes {
  hint: string | undefined
  /**
   * The last output that contained a stack trace. Kept because frameworks often print an error
   * instead of rethrowing it.
   */
  printed: ScenarioOutput | undefined
  readonly #warnings = new Map<string, string>()
  readonly #realRandomness = new Map<string, string>()

  get warnings(): string[] {
    return [...this.#warnings.values()]
  }

  get realRandomness(): string[] {
    return [...this.#realRandomness.values()]
  }

  warn(text: string): void {
    this.#warnings.set(text, text)
  }

  noteOutput(output: ScenarioOutput): void {
    const { text } = output
    if (/\n\s+at /.test(text)) this.printed = output
  }

  /** @returns the warning, if it is new. */
  noteRealIo(program: string, what: string): string | undefined {
    if (this.#warnings.has(`${program} ${what}`)) return undefined
    const warning = describeRealIo(program, what, userSite())
    this.#warnings.set(`${program} ${what}`, warning)
    return warning
  }

  noteRealRandomness(program: string, call: string): void {
    const text = `${program} calls ${call}`
    if (this.#realRandomness.has(text)) return
    const site = userSite()
    this.#realRandomness.set(text, site === undefined ? text : `${text} at ${site}`)
  }

  noteDate(program: string): void {
    this.hint ??= `${program} reads the date, but each run begins on 1 January at 00:00 UTC. Give scenario() the option time: 'random'`
  }
}
