// Collects the work of the programs of one run, and what has not worked.

import type { CallSite } from '../../../src/base/call-site.ts'
import type { Attempt, CalledMethod, NamedKind } from '../../../src/base/work-observer.ts'
import type { Simulation } from '../../simulation.ts'
import type { DiskRecord } from '../../world/history.ts'
import {
  currentExecutionContext,
  type ExecutionContext,
  type RequestAttempt,
  type WorkObserver,
} from '../execution-context.ts'
import { Attempts } from './attempts.ts'
import { type Catcher, type Catchers, placeOfCatch } from './catchers.ts'
import { Counts, sumWork } from './counts.ts'
import { Starts } from './starts.ts'
import { Subscriptions } from './subscriptions.ts'
import type { RunWork, WorkCounts } from './types.ts'
import type { Lacked, WorkContext, WorkingCopy } from './work-context.ts'

/** What the record needs of its run. */
interface RunContext extends Omit<WorkContext, 'findLeftOut'> {
  /** Whether a check runs. It may look into a program, which is no work of that program. */
  isChecking(): boolean
  isOfLyre(machine: string, path: string): boolean
  isTolerated(text: string): boolean
  /** A program writes to one of its own files. */
  onWrite(context: ExecutionContext, bytes: Uint8Array): void
}

export class WorkRecord implements WorkObserver {
  readonly attempts: Attempts
  /** project() sets it. */
  findLeftOut: (lacked: Lacked) => string | undefined = () => undefined
  readonly #run: RunContext
  readonly #counts = new Counts()
  readonly #subscriptions: Subscriptions
  readonly #starts: Starts

  constructor(simulation: Simulation, run: RunContext) {
    const context: WorkContext = { ...run, findLeftOut: (lacked) => this.findLeftOut(lacked) }
    this.#run = run
    this.#subscriptions = new Subscriptions(context, this.#counts)
    this.attempts = new Attempts(context, this.#counts, (service) =>
      this.#subscriptions.isOffered('service', service),
    )
    this.#starts = new Starts(context, this.#counts)
    simulation.observe(this.#counts)
    simulation.observe(this.#subscriptions)
    simulation.observe({ disk: (record) => this.#countWrite(record) })
  }

  /** @param hasLasted whether the run was long enough to suspect anything. */
  resultOf(copies: readonly WorkingCopy[], hasLasted: boolean): RunWork {
    this.attempts.failUnanswered()
    const proofs = [
      ...this.attempts.proofs,
      ...this.#subscriptions.proofs,
      ...this.#starts.proofsOf(copies),
    ]
    const suspicions = [
      ...this.attempts.suspicions,
      ...this.#subscriptions.suspicions,
      ...this.#starts.suspicionsOf(copies),
    ].filter(({ text }) => !this.#run.isTolerated(text))
    const programs = sumWork(copies.map((copy) => this.#counts.of(copy)))
    return { programs, proofs, ...(hasLasted && { suspicions }) }
  }

  get catchers(): Catchers {
    return this.attempts.catchers
  }

  resultCountOf(name: string): number {
    return this.#counts.resultCountOf(name)
  }

  noteUncaught(context: ExecutionContext, catcher: Catcher, site?: CallSite): void {
    this.attempts.noteUncaught(context, catcher)
    context.handlers.errors.handlePassed(context, placeOfCatch({ catcher, site }))
  }

  noteDone({ name }: ExecutionContext, kind: keyof WorkCounts): void {
    if (!this.#run.isChecking()) this.#counts.add(name, kind)
  }

  noteDropped({ name }: ExecutionContext, content: object): void {
    this.#counts.noteDropped(name, content)
  }

  noteRead(context: ExecutionContext, kind: 'key' | 'feed', name: string): void {
    if (this.#run.isChecking()) return
    if (kind === 'key') this.#counts.noteReader(context.name)
    this.#subscriptions.noteRead(context.name, kind, name)
  }

  noteOffer(kind: NamedKind, name: string): void {
    this.#subscriptions.noteOffer(kind, name)
  }

  noteWanted({ name }: ExecutionContext, key: string): void {
    this.#subscriptions.noteRead(name, 'key', key)
  }

  noteStandby({ name }: ExecutionContext, takesEvents = false): void {
    this.#counts.noteStandby(name, takesEvents)
  }

  noteProgress(context: ExecutionContext, frame: number, site?: string): void {
    if (!context.isOver) this.#starts.noteProgress(context, frame, site)
  }

  noteExit(context: ExecutionContext, trace: CallSite): void {
    this.#starts.noteExit(context, trace)
  }

  beginCall(context: ExecutionContext, site?: CallSite, called?: CalledMethod): Attempt {
    return this.attempts.beginCall(context, site, called)
  }

  beginRequest(...request: Parameters<WorkObserver['beginRequest']>): RequestAttempt {
    return this.attempts.beginRequest(...request)
  }

  beginConnection(context: ExecutionContext, target: string): RequestAttempt {
    return this.attempts.beginConnection(context, target)
  }

  /** saveFile() writes a draft of Lyre's, so only its rename shows whose file it is. */
  #countWrite({ machine, call, paths, file, written }: DiskRecord): void {
    const path = call === 'rename' ? paths.split(' ').at(-1) : call === 'write' && file
    const context = currentExecutionContext()
    if (!path || !context || this.#run.isOfLyre(machine, path)) return
    this.noteDone(context, 'writes')
    if (written) this.#run.onWrite(context, written)
  }
}
