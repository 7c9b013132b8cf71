// Passes the events of a run to its `ScenarioWatch`. The callbacks run outside of all realms, so their timers and output are real.

import { Narrator } from '../runs/event-narrator.ts'
import type { ScheduledFault } from '../runs/faults/scheduled-fault.ts'
import type { Simulation } from '../simulation.ts'
import { copyNameOf } from './copy-names.ts'
import { outside } from './execution-context.ts'
import { Recorder } from './history-as-text.ts'
import type { ScenarioFailure, ScenarioWatch } from './plan-and-result-types.ts'
import { userSite } from './stack-traces.ts'

/** Reports one run, until end(). */
export class Reporter {
  readonly #simulation: Simulation
  readonly #narrator: Narrator | undefined
  /** The unfinished last line of output, by the name of the copy that prints it. */
  readonly #openLines = new Map<string, string>()
  #watch: ScenarioWatch

  constructor(simulation: Simulation, watch: ScenarioWatch) {
    this.#simulation = simulation
    this.#watch = watch
    if (watch.record !== undefined)
      simulation.observe(new Recorder((text) => this.record(() => text)))
    if (watch.moment === undefined) return
    this.#narrator = new Narrator(
      (moment) => outside(() => this.#watch.moment?.(moment)),
      copyNameOf,
      copyNameOf,
    )
    simulation.observe(this.#narrator)
  }

  /** @param describe only called if records are wanted. */
  record(describe: () => string): void {
    if (this.#watch.record === undefined) return
    const site = userSite()
    const record = { at: this.#simulation.now, text: describe(), ...(site && { site }) }
    outside(() => this.#watch.record?.(record))
  }

  print(name: string, text: string): void {
    if (this.#watch.output === undefined) return
    const lines = `${this.#openLines.get(name) ?? ''}${text}`.split(/\r?\n/)
    this.#openLines.set(name, lines.pop() ?? '')
    const at = this.#simulation.now
    for (const line of lines) outside(() => this.#watch.output?.({ at, name, text: line }))
  }

  played(fault: ScheduledFault): void {
    this.#narrator?.played(fault)
  }

  progress(ofMs: number): void {
    const virtualMs = this.#simulation.now
    this.#narrator?.poll(virtualMs)
    this.#watch.progress?.({ virtualMs: Math.min(virtualMs, ofMs), ofMs })
  }

  end(failure: ScenarioFailure | undefined): void {
    for (const [name, line] of this.#openLines) if (line !== '') this.print(name, '\n')
    if (failure !== undefined) this.record(() => failure.text)
    this.#watch = {}
  }
}
