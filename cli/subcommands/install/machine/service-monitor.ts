// Checks that the services of a new installation start and keep running. The state `active` does not prove that: systemd reports it while a
// program is still loading, and restarts a program that crashes.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Machine } from './machine.ts'

/** The properties of a unit. */
type Properties = ReadonlyMap<string, string>

const ENDED = /^(dead|failed|auto-restart)/
const ROUND_MS = 1_000
/** A program counts as started after it was mostly idle for this many polls in a row. */
const QUIET_ROUNDS = 3
/** Limits the wait, because a program may never become idle. */
const ROUNDS_MAX = 90
const JOURNAL_LINES = 30
/** Matches blank lines and internal stack frames of Node.js, which would crowd out the error message. */
const NOISE = /^( *at .*node:.*)?\n/gm

/** The units of an installation, from their restart on. */
export class Services {
  readonly #machine: Machine
  readonly #units: readonly string[]
  readonly #restartCounts = new Map<string, number>()

  constructor(machine: Machine, units: readonly string[]) {
    this.#machine = machine
    this.#units = units
  }

  /** Restarts the units. It ignores a failure, because check() reports that with the journal. */
  async restart(): Promise<void> {
    await this.#machine.attempt('systemctl', 'restart', ...this.#units)
    for (const unit of this.#units) {
      this.#restartCounts.set(unit, Number((await this.#show(unit)).get('NRestarts')))
    }
  }

  /** Waits until the processes have stopped loading, however slow the machine is. @throws as check() */
  async settle(): Promise<void> {
    let quietCount = 0
    for (let round = 0; round < ROUNDS_MAX && quietCount < QUIET_ROUNDS; round++) {
      const pids = await this.check()
      const before = pids.map((pid) => this.#busyMsOf(pid))
      await sleep(ROUND_MS)
      const isBusy = (pid: string, index: number): boolean =>
        this.#busyMsOf(pid) - (before[index] ?? 0) > ROUND_MS / 2 ||
        /\) [RD] /.test(this.#machine.read(`/proc/${pid}/stat`) ?? '')
      quietCount = pids.some(isBusy) ? 0 : quietCount + 1
    }
  }

  /** Checks that all units are still running. @returns their pids. @throws Error with the last journal lines if a unit has exited. */
  async check(): Promise<string[]> {
    const pids: string[] = []
    for (const unit of this.#units) {
      const properties = await this.#show(unit)
      const hasCrashed = Number(properties.get('NRestarts')) > (this.#restartCounts.get(unit) ?? 0)
      if (hasCrashed || ENDED.test(properties.get('SubState') ?? '')) {
        throw new Error(`${unit} does not keep running. ${await this.journal([unit])}`)
      }
      pids.push(properties.get('MainPID') ?? '0')
    }
    return pids
  }

  /** The last lines of the journal, with a heading. */
  async journal(units = this.#units): Promise<string> {
    // Show only this boot: entries of earlier boots may have later dates, because a clock without a battery goes back at each boot.
    const flags = ['--boot', '--quiet', '--no-pager', '--output=cat', `--lines=${JOURNAL_LINES}`]
    await this.#machine.attempt('journalctl', '--sync')
    const named = units.map((unit) => `--unit=${unit}`)
    const { output, errors } = await this.#machine.attempt('journalctl', ...flags, ...named)
    return `The journal ends with:\n${output.replaceAll(NOISE, '').trimEnd() || errors}`
  }

  async #show(unit: string): Promise<Properties> {
    const text = await this.#machine.run(
      'systemctl',
      'show',
      '--property=SubState,NRestarts,MainPID',
      unit,
    )
    return new Map(
      Array.from(text.matchAll(/^(\w+)=(.*)$/gm), ([, key = '', value = '']) => [key, value]),
    )
  }

  /** How long a process has run, or has waited for a processor. */
  #busyMsOf(pid: string): number {
    const [ranNs = 0, waitedNs = 0] = (this.#machine.read(`/proc/${pid}/schedstat`) ?? '')
      .split(' ')
      .map(Number)
    return (ranNs + waitedNs) / 1e6
  }
}
