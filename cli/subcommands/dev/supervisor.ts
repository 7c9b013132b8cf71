// Keeps each program running that is not switched off, as systemd does on a real machine.

import type { Network } from '../../shared/process-io.ts'
import type { GuardedProcess } from './guarded-process.ts'
import type { Launch } from './launches.ts'

/** As in the units of `lyre install`. */
const RESTART_MS = 5_000

export interface SupervisorHost extends Pick<Network, 'schedule'> {
  start(launch: Launch): GuardedProcess
  print(text: string): void
}

export class Supervisor {
  readonly #host: SupervisorHost
  #launches: readonly Launch[] = []
  readonly #running = new Map<string, GuardedProcess>()
  /** The processes that were told to end. */
  readonly #ending = new WeakSet<GuardedProcess>()
  /** The programs that wait for their restart, each with the function that cancels its timer. */
  readonly #waiting = new Map<string, () => void>()
  readonly #off = new Set<string>()
  #isHeld = false

  constructor(host: SupervisorHost) {
    this.#host = host
  }

  get names(): string[] {
    return this.#launches.map(({ name }) => name)
  }

  stateOf(name: string): string {
    if (this.#off.has(name)) return 'is off'
    if (this.#running.has(name)) return 'is on'
    return this.#isHeld ? 'starts after the next successful build' : 'starts again within 5 s'
  }

  /** Starts nothing until release(), because a running or failed build leaves broken files. */
  hold(): void {
    this.#isHeld = true
  }

  /** Stops all programs before it starts any, so that old code never meets new code. */
  async replace(launches: readonly Launch[]): Promise<void> {
    this.hold()
    await this.#end(this.names, 'SIGTERM')

    this.#launches = launches
    this.release()
  }

  release(): void {
    this.#isHeld = false
    this.#startMissing()
  }

  /** Kills programs without a goodbye, as a power cut does. */
  async switchOff(names: readonly string[]): Promise<void> {
    for (const name of names) this.#off.add(name)
    await this.#end(names, 'SIGKILL')
  }

  switchOn(names: readonly string[]): void {
    for (const name of names) this.#off.delete(name)
    this.#startMissing()
  }

  async #end(names: readonly string[], signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    for (const name of names) {
      this.#waiting.get(name)?.()
      this.#waiting.delete(name)
    }

    const children = names.flatMap((name) => this.#running.get(name) ?? [])
    for (const child of children) {
      this.#ending.add(child)
      child.end(signal)
    }
    await Promise.all(children.map(({ ended }) => ended))
  }

  #startMissing(): void {
    if (this.#isHeld) return
    for (const launch of this.#launches) {
      const { name } = launch
      if (this.#off.has(name) || this.#running.has(name) || this.#waiting.has(name)) continue
      const child = this.#host.start(launch)
      this.#running.set(name, child)
      void child.ended.then((how) => {
        this.#running.delete(name)
        if (!this.#ending.has(child)) this.#restartLater(name, how)
      })
    }
  }

  #restartLater(name: string, how: string): void {
    const cancel = this.#host.schedule(RESTART_MS, () => {
      this.#waiting.delete(name)
      this.#startMissing()
    })
    this.#waiting.set(name, cancel)
    this.#host.print(`${name} has ended with ${how}, and ${this.stateOf(name)}`)
  }
}
