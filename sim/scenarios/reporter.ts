// Passes the events of a run to its `ScenarioWatch`. The callbacks run outside of all execution
// contexts, so their timers and output are real.

import { basename } from 'node:path'
import type { MomentKind } from '../../src/node/tracing/simulation-timeline.ts'
import { Narrator } from '../runs/event-narrator.ts'
import type { ScheduledFault } from '../runs/faults/scheduled-fault.ts'
import type { Simulation } from '../simulation.ts'
import { ActionLog } from './actions/action-log.ts'
import { copyNameOf } from './copy-names.ts'
import { outside } from './execution-context.ts'
import { TextHistory } from './history-as-text.ts'
import type { ProgramAction, ScenarioFailure, ScenarioWatch } from './plan-and-result-types.ts'
import { userSite } from './stack-traces.ts'

/** Reports one run, until end(). */
export class Reporter {
  readonly actions: ActionLog
  readonly #simulation: Simulation
  readonly #narrator: Narrator | undefined
  /** The unfinished last line of output, by the name of the copy that prints it. */
  readonly #openLines = new Map<string, string>()
  #watch: ScenarioWatch

  constructor(simulation: Simulation, watch: ScenarioWatch) {
    this.#simulation = simulation
    this.#watch = watch
    const isWatched = watch.record !== undefined || watch.moment !== undefined
    this.actions = new ActionLog(
      () => simulation.now,
      isWatched ? this.#acted.bind(this) : undefined,
    )
    if (watch.record !== undefined)
      simulation.observe(new TextHistory((text) => this.record(() => text)))
    if (watch.moment === undefined) return
    this.#narrator = new Narrator(
      (moment) => outside(() => this.#watch.moment?.(moment)),
      copyNameOf,
      copyNameOf,
      // The page shows programs, which also run without a started node.
      'here',
    )
    simulation.observe(this.#narrator)
  }

  /** @param describe only called if records are wanted. */
  record(describe: () => string, knownSite?: string): void {
    if (this.#watch.record === undefined) return
    const site = knownSite ?? userSite()
    const record = { at: this.#simulation.now, text: describe(), ...(site && { site }) }
    outside(() => this.#watch.record?.(record))
  }

  print(name: string, text: string): void {
    if (this.#watch.output === undefined && this.#watch.moment === undefined) return
    const lines = `${this.#openLines.get(name) ?? ''}${text}`.split(/\r?\n/)
    this.#openLines.set(name, lines.pop() ?? '')
    const at = this.#simulation.now
    for (const line of lines) {
      outside(() => this.#watch.output?.({ at, name, text: line }))
      if (line.trim() !== '') this.#show(name, 'change', `prints ${line}`)
    }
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

  #acted({ name, kind, text, sites: [site] }: ProgramAction, isRoutine: boolean): void {
    const isRequest = kind === 'request'
    this.record(() => `${name} ${isRequest ? 'sent' : 'called'} ${text}`, site)

    // The page lists such messages only for a chosen node, so that polling does not flood it.
    const shownAs = isRoutine ? 'message' : 'change'
    const place = site === undefined ? '' : ` at ${basename(site)}`
    this.#show(name, shownAs, `${isRequest ? 'sends' : 'calls'} ${text}${place}`)
  }

  #show(name: string, kind: MomentKind, text: string): void {
    const moment = { at: this.#simulation.now, kind, who: name, node: name, text }
    outside(() => this.#watch.moment?.(moment))
  }
}
