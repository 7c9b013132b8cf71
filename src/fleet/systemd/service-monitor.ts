// Restarts the services for `lyre install` and `lyre restart`, and shows the journal if one fails.

import { crashMessageIn } from '../common/crash-message.ts'
import { withCrashAdvice } from './crash-advice.ts'
import type { KeptNodes } from './kept-nodes.ts'
import type { Machine } from './machine.ts'
import { ProgramError, StartTrial, type StartTrialOptions } from './start-trial.ts'

const JOURNAL_LINES = 30
/**
 * Matches blank lines and internal stack frames of Node.js, which would crowd out the error
 * message.
 */
const NOISE = /^( *at .*node:.*)?\n/gm

/** The units of an installation, from their restart on. */
export class Services {
  readonly #machine: Machine
  readonly #options: StartTrialOptions
  readonly #trial: StartTrial

  constructor(machine: Machine, options: StartTrialOptions) {
    this.#machine = machine
    this.#options = options
    this.#trial = new StartTrial(machine, options)
  }

  /**
   * Restarts the units. It ignores a failure, because check() reports that with the journal.
   * @param kept the programs that need a node. Default: those that keep one now.
   */
  async restart(kept?: KeptNodes): Promise<void> {
    const trial = this.#trial
    await trial.expect(this.#options.isExempt ? new Map() : (kept ?? (await trial.findKeptNodes())))
    await trial.restart()
  }

  /**
   * Waits until the programs have loaded, however slow the machine is.
   * @throws as check()
   */
  settle(): Promise<void> {
    return this.#explain(this.#trial.settle())
  }

  /** @throws Error with the last journal lines if a program is not healthy. */
  check(): Promise<void> {
    return this.#explain(this.#trial.check())
  }

  /** The last lines of the journal, with a heading. */
  async journal(units = this.#options.units): Promise<string> {
    // Show only this boot: entries of earlier boots may have later dates, because a clock without a
    // battery goes back at each boot.
    const flags = ['--boot', '--quiet', '--no-pager', '--output=cat', `--lines=${JOURNAL_LINES}`]
    await this.#machine.attempt('journalctl', '--sync')
    const named = units.map((unit) => `--unit=${unit}`)
    const { output, errors } = await this.#machine.attempt('journalctl', ...flags, ...named)
    return `The journal ends with:\n${output.replaceAll(NOISE, '').trimEnd() || errors}`
  }

  async #explain(step: Promise<void>): Promise<void> {
    try {
      await step
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error
      const journal = await this.journal([error.run.unit])
      const message = crashMessageIn(await error.run.output())
      const hasMessage = journal.includes(message[0] ?? '')
      const details = [...(hasMessage ? [] : ['Its error:', ...message]), journal].join('\n')
      throw new Error(`${withCrashAdvice(error.message, details)}\n${details}`)
    }
  }
}
