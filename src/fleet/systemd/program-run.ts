// One run of a systemd unit, from its start to the end of its main process.

import { lacksCrashMessage } from '../common/crash-message.ts'
import { readHeartbeats } from './heartbeats.ts'
import type { Machine } from './machine.ts'
import { memoryBytesOf, processesOf, startOf, uptimeMsOf } from './processes.ts'
import type { Observation } from './rules.ts'

const PROPERTIES =
  '--property=SubState,InvocationID,MainPID,ControlGroup,ExecMainCode,ExecMainStatus'
/** The value of `ExecMainCode` for a process that has exited, and was not killed. */
const EXITED = '1'
/**
 * A unit is `failed` if its program answers a stop with an exit code such as 143, or has to be
 * killed. No crash leads there, because the units restart always and without a limit.
 */
const STOPPED: readonly string[] = ['dead', 'failed']
/** SIGHUP, SIGINT and SIGTERM. A program of startLyre() ends by these after a clean stop. */
const STOP_SIGNALS: readonly string[] = ['1', '2', '15']
const OUTPUT_LINES = 100
/** By default, the journal drops the lines of a burst long before this count. */
const OUTPUT_LINES_MAX = 100_000

/** Only find() asks systemd. Later observations read files in memory, so they can be frequent. */
export class ProgramRun {
  readonly unit: string
  readonly pid: number
  /** Whether the unit was stopped on purpose. */
  readonly isStopped: boolean
  /** Whether the program has ended by itself, and systemd waits to start it again. */
  readonly awaitsRestart: boolean
  readonly #machine: Machine
  readonly #properties: ReadonlyMap<string, string>
  readonly #startedAt: number | undefined

  /** The present run of a unit, or else its last one. */
  static async find(machine: Machine, unit: string): Promise<ProgramRun> {
    const text = await machine.run('systemctl', 'show', PROPERTIES, unit)
    const lines = text.matchAll(/^(\w+)=(.*)$/gm)
    const properties = new Map(Array.from(lines, ([, key = '', value = '']) => [key, value]))
    return new ProgramRun(machine, unit, properties)
  }

  private constructor(machine: Machine, unit: string, properties: ReadonlyMap<string, string>) {
    this.unit = unit
    this.pid = Number(properties.get('MainPID') ?? 0)
    this.isStopped = STOPPED.includes(properties.get('SubState') ?? '')
    this.awaitsRestart = properties.get('SubState') === 'auto-restart'
    this.#machine = machine
    this.#properties = properties
    this.#startedAt = startOf(machine, this.pid)
  }

  /** Differs for each run of the unit. */
  get id(): string {
    return this.#properties.get('InvocationID') ?? ''
  }

  /** Whether it has ended with an exit code other than 0, or by a signal that asks for no stop. */
  get hasCrashed(): boolean {
    const harmless = this.wasKilled ? STOP_SIGNALS : ['0']
    return this.awaitsRestart && !harmless.includes(this.#properties.get('ExecMainStatus') ?? '')
  }

  get wasKilled(): boolean {
    return (this.#properties.get('ExecMainCode') ?? EXITED) !== EXITED
  }

  get hasEnded(): boolean {
    return this.#startedAt === undefined || startOf(this.#machine, this.pid) !== this.#startedAt
  }

  processes(): number[] {
    return processesOf(this.#machine, this.pid, this.#properties.get('ControlGroup') ?? '')
  }

  /** @returns undefined if the run has ended. */
  observe(): Observation | undefined {
    if (this.#startedAt === undefined || this.hasEnded) return undefined
    return {
      now: uptimeMsOf(this.#machine),
      startedAt: this.#startedAt,
      memoryBytes: memoryBytesOf(this.#machine, this.processes()),
      ...readHeartbeats(this.#machine, this.unit),
    }
  }

  /** A blocked program cannot handle SIGTERM, for which systemd would wait 90 s. */
  async kill(): Promise<void> {
    await this.#machine.attempt('systemctl', 'kill', '--signal=SIGKILL', this.unit)
  }

  /** The last lines that this run has printed, back to the message of its crash. */
  async output(lineCount = OUTPUT_LINES): Promise<string> {
    const flags = ['--quiet', '--no-pager', '--output=cat', `--lines=${lineCount}`]
    const match = `_SYSTEMD_INVOCATION_ID=${this.id}`
    const { output } = await this.#machine.attempt('journalctl', ...flags, match)

    const hasMore = output.split('\n').length > lineCount && lineCount < OUTPUT_LINES_MAX
    return hasMore && lacksCrashMessage(output) ? await this.output(10 * lineCount) : output
  }
}
