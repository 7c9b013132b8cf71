// The trial and the check with which the installed updater tests a deployed version.

import { setTimeout as sleep } from 'node:timers/promises'
import { FACTS_FILE, readFacts, type VersionFacts } from '../../../protocol/updates/facts.ts'
import { hideValues } from '../../base/secret-redaction.ts'
import type { Trial } from '../../libraries/files/index.ts'
import { readEnvValues } from '../../project/env-file.ts'
import type { Variable } from '../../project/installed-settings.ts'
import { APPS, unitOf } from '../../project/machine-paths.ts'
import { errorWithOutput, lastLinesOf } from '../common/output-tail.ts'
import { removeReplacementMark } from '../installer/replacement-mark.ts'
import { variablesOf } from '../installer/runtime-folder.ts'
import { withCrashAdvice } from '../systemd/crash-advice.ts'
import { secretsOf } from '../systemd/hidden-values.ts'
import { type KeptNodes, readKeptNodes } from '../systemd/kept-nodes.ts'
import { ProgramError, StartTrial } from '../systemd/start-trial.ts'
import type { InstalledApp } from './installed-app.ts'

/** A shutdown stops the programs and the updater within this time, and is no failed trial. */
const SHUTDOWN_MS = 1_000

type Pause = (ms: number, signal: AbortSignal | undefined) => Promise<unknown>

/** Tests one update after the other. */
export class DeployTrials {
  readonly #installed: InstalledApp
  readonly #pause: Pause
  #current: StartTrial | undefined
  /** The signal of the step that runs. */
  #signal: AbortSignal | undefined
  /** The nodes of the version that a rollback would restore. */
  #formerNodes: KeptNodes = new Map()
  #isSwitching = false
  /** Whether the update is a deploy. A version that peers merely offer again gets no check. */
  #isChecked = false

  constructor(installed: InstalledApp, pause: Pause = (ms, signal) => sleep(ms, 0, { signal })) {
    this.#installed = installed
    this.#pause = pause
  }

  /** A version has become active. */
  begin(): void {
    this.#isSwitching = true
  }

  /** Whether the programs may still be those of the version that was active before. */
  get isSwitching(): boolean {
    return this.#isSwitching
  }

  /**
   * Restarts the programs, and waits until they have loaded.
   * @throws Error if one fails.
   */
  async trial({ isReturn, isBack, attempt, signal }: Trial): Promise<void> {
    const { machine, app } = this.#installed
    const isExempt = isReturn || isBack || this.#isWithoutNode()
    const trial = this.#create(isExempt)

    // In a repeated trial, the running programs may be those of the new version.
    if (!isReturn) {
      this.#formerNodes = attempt === 1 ? await trial.findKeptNodes() : readKeptNodes(machine, app)
    }
    await trial.expect(isExempt && !isReturn ? new Map() : this.#formerNodes)

    await trial.restart()
    this.#isSwitching = false
    await this.#explain(signal, () => trial.settle())
  }

  /** @throws Error if a program has failed. */
  async check({ isBack, signal }: Trial): Promise<void> {
    this.#isChecked = true
    let trial = this.#current
    // A deploy of the same files checks without a trial.
    if (trial === undefined) {
      // The deploy of a project knows which programs were down before it, and judges them itself.
      if (this.#readFacts().origin !== undefined) return
      trial = this.#create(isBack || this.#isWithoutNode())
      await trial.expect(await trial.findKeptNodes())
    }
    await this.#explain(signal, () => trial.check())
  }

  /** The update has passed or failed. */
  end(hasPassed: boolean): void {
    // If the mark stays, the next `lyre install --replace` is only stricter than it has to be.
    if (hasPassed && this.#isChecked) removeReplacementMark(this.#installed).catch(() => {})
    this.#isChecked = false
    this.#current = undefined
    this.#isSwitching = false
  }

  #create(isExempt: boolean): StartTrial {
    const { machine, app, settings } = this.#installed
    const units = settings.programs.map((program) => unitOf(app, program))
    const pause = (ms: number): Promise<unknown> => this.#pause(ms, this.#signal)
    this.#current = new StartTrial(machine, { app, units, settings, isExempt, pause })
    return this.#current
  }

  #isWithoutNode(): boolean {
    return this.#readFacts().withoutNode === true
  }

  #readFacts(): VersionFacts {
    const { machine, app } = this.#installed
    try {
      return readFacts(JSON.parse(machine.read(`${APPS}/${app}/${FACTS_FILE}`) ?? ''))
    } catch {
      return {}
    }
  }

  /** Runs a step, and adds the program's last lines to its failure. */
  async #explain(signal: AbortSignal, step: () => Promise<void>): Promise<void> {
    this.#signal = signal
    try {
      await step()
    } catch (error) {
      await this.#pause(SHUTDOWN_MS, signal)
      if (!(error instanceof ProgramError)) throw error
      await this.#installed.machine.attempt('journalctl', '--sync')
      const output = this.#hideVariables(await error.run.output())
      const summary = withCrashAdvice(error.message, lastLinesOf(output))
      throw errorWithOutput(summary, '. It printed: ', output)
    }
  }

  /** All peers can read why a version has failed, and errors often quote their input. */
  #hideVariables(output: string): string {
    const { machine, app, settings } = this.#installed
    const variables = [...variablesOf(machine, app, settings), ...this.#readEnvFile()]
    return hideValues(output, [...secretsOf(settings), ...variables])
  }

  #readEnvFile(): Variable[] {
    const { machine, app } = this.#installed
    try {
      const values = readEnvValues(machine.at(`${APPS}/${app}/.env`))
      return Array.from(values, ([name, { value }]) => [name, value])
    } catch {
      // The report of the failure matters more than a file that cannot be read.
      return []
    }
  }
}
