// One copy (instance) of a program on its machine. Each start is a new process with a new node and
// a new execution context (see execution-context.ts).

import { UsageError } from '../../src/errors.ts'
import type { Lyre } from '../../src/node/lyre.ts'
import type { LyreOptions } from '../../src/node/options/options.ts'
import { copyNodeOptions } from '../../src/node/options/settings.ts'
import type { KeptIdentity, Repair } from '../runs/fault-target.ts'
import type { CrashKind } from '../runs/faults/fault-options.ts'
import type { SparedFault } from '../runs/faults/scheduled-fault.ts'
import type { Simulation } from '../simulation.ts'
import type { SimulatedNodeRecord } from '../world/simulated-node.ts'
import type { ScenarioDeviceList } from './device-list.ts'
import type { CaughtErrors } from './errors/caught-errors.ts'
import { ExecutionContext, type ExecutionHandlers, outside } from './execution-context.ts'
import type { Servers } from './http/simulated-fetch.ts'
import type { SimulatedHttp } from './http/simulated-http.ts'
import type { Addresses } from './net/addresses.ts'
import type { Outages } from './outages.ts'
import type { ProgramContext, ProgramCopy } from './program-types.ts'
import { describeError } from './stack-traces.ts'
import { viewOf } from './state-proxy.ts'
import type { FaultActivity } from './work/fault-activity.ts'
import type { WorkRecord } from './work/work-record.ts'

/** The settings that a scenario gives to one copy. */
export interface CopySettings {
  readonly program: string
  readonly name: string
  /** The same as `name`, except on the machines of a project. */
  readonly machine: string
  readonly index: number
  readonly main: (context: ProgramContext) => unknown
  readonly node: LyreOptions
  readonly spared: readonly SparedFault[]
  readonly hasFirewall: boolean
  readonly servers: Servers | undefined
}

/** What all copies of a run share. */
export interface SharedByCopies {
  readonly simulation: Simulation
  readonly deviceList: ScenarioDeviceList
  readonly handlers: ExecutionHandlers
  readonly caughtErrors: CaughtErrors
  readonly work: WorkRecord
  readonly faults: FaultActivity
  readonly hasWifi: boolean
  readonly outages: Outages
  readonly addresses: Addresses
  readonly http: SimulatedHttp
  /** Adds a warning to the result of the run, once. */
  warn(text: string): void
  calm(): boolean
  /**
   * Called after a program has made a blocking disk call. Fires the crash that this call has
   * triggered, if any.
   */
  blocked(): void
  /** True before the first fault, and again once the recovery period (the calm) has begun. */
  isUndisturbed(): boolean
}

/** One process of a copy. */
interface CopyProcess {
  readonly lyre: Lyre
  readonly record: SimulatedNodeRecord
  readonly executionContext: ExecutionContext
  readonly ended: AbortController
  /** Undefined until the program has returned. */
  result?: { readonly view: unknown }
}

/** If the program has not returned after this time, its node is started anyway. */
const LOAD_MS = 1_000
/** The pause before the next try if a node cannot start, for example because its disk is full. */
const RETRY_MS = 1_000

/** A copy of a program, over all its starts. */
export class ProgramInstance implements ProgramCopy<unknown> {
  readonly settings: CopySettings
  restarts = -1
  /** Why its node did not start at the last try. */
  startError: unknown
  readonly #shared: SharedByCopies
  #current: CopyProcess | undefined
  /** The node that crashed last, until the simulation has replaced it. */
  #crashed: Lyre | undefined

  constructor(settings: CopySettings, shared: SharedByCopies) {
    this.settings = settings
    this.#shared = shared
  }

  get name(): string {
    return this.settings.name
  }

  get index(): number {
    return this.settings.index
  }

  get status(): ProgramCopy<unknown>['status'] {
    if (this.#current === undefined) return 'down'
    if (this.#current.record.state === 'asleep') return 'paused'
    return this.#current.result === undefined ? 'starting' : 'running'
  }

  get state(): unknown {
    return this.#current?.result?.view
  }

  /** The node through which faults reach the process. Undefined while it is down. */
  get lyre(): Lyre | undefined {
    return this.#current?.lyre
  }

  get nodes(): readonly Lyre[] {
    return this.#current === undefined ? [] : [this.#current.lyre]
  }

  /** Starts a new process. */
  start(kept?: KeptIdentity): void {
    const { simulation, handlers, calm } = this.#shared
    const { name, index, main } = this.settings
    const lyre = this.#createNode(kept)
    if (lyre === undefined) return

    const restarts = ++this.restarts
    const random = simulation.random.fork(`start ${restarts} of ${name}`)
    const executionContext = new ExecutionContext(
      { name, clock: lyre.clock, random, lyre },
      handlers,
    )
    const record = simulation.node(lyre) as SimulatedNodeRecord
    const current: CopyProcess = { lyre, record, executionContext, ended: new AbortController() }
    record.process.application = executionContext
    this.#current = current

    executionContext.enter(() => {
      const cancel = lyre.clock.schedule(LOAD_MS, () => this.#startNode(current))
      const returned = (state: unknown) => {
        current.result = { view: viewOf(state, executionContext) }
        cancel()
        this.#startNode(current)
      }

      const { signal } = current.ended
      const state = main({ lyre, disk: lyre.disk, calm, name, index, restarts, signal })
      if (typeof (state as PromiseLike<unknown> | undefined)?.then !== 'function') returned(state)
      else Promise.resolve(state).then(returned, (error) => executionContext.fail(error))
    })
  }

  /**
   * Kills the process, so its node sends no goodbye.
   * @returns a function that starts the next process.
   */
  crash(by: CrashKind, kept?: KeptIdentity): Repair {
    const { simulation } = this.#shared
    simulation.crash(this.lyre as Lyre, { by })
    this.end()
    // Restart in a separate step, so that no fault due at the same time hits the node while it
    // starts.
    return () => void simulation.schedule(0, () => this.#startWhenUp(kept))
  }

  #startWhenUp(kept?: KeptIdentity): void {
    this.#shared.outages.whenUp(this.settings, () => this.start(kept))
  }

  /** Stops all further callbacks of the current process, and aborts its signal. */
  end(): void {
    const current = this.#current
    if (current === undefined) return
    this.#current = undefined
    this.#crashed = current.lyre
    current.executionContext.isOver = true
    current.executionContext.run(() => current.ended.abort())
  }

  #createNode(kept: KeptIdentity | undefined): Lyre | undefined {
    const { simulation, deviceList } = this.#shared
    const { name, machine, node } = this.settings
    const crashed = this.#crashed
    this.#crashed = undefined
    try {
      const options = {
        ...copyNodeOptions(node),
        ...deviceList.keyOf(machine, node),
        name: node.name ?? name,
      }
      if (crashed === undefined) return simulation.createLyre(options, { machine })
      // Restart with the current options: a process rereads its settings at each start, and an
      // operator may have changed them.
      Object.assign((simulation.node(crashed) as SimulatedNodeRecord).options, options)
      return simulation.restart(crashed, kept)
    } catch (error) {
      this.#retry(error)
      return undefined
    }
  }

  #startNode({ lyre, record, executionContext }: CopyProcess): void {
    // Do nothing if the program has already started the node itself, even if it has stopped the
    // node since.
    if (executionContext.isOver || record.port !== undefined) return
    lyre.start().then(
      () => {
        this.startError = undefined
      },
      (error) =>
        outside(() => {
          if (executionContext.isOver) return
          this.crash('kill')
          this.#retry(error)
        }),
    )
  }

  /**
   * Retries later, as a service manager does. At time 0 no fault has happened, so an error there
   * means that the options are wrong.
   */
  #retry(error: unknown): void {
    const { simulation, handlers } = this.#shared
    this.startError = error
    if (simulation.now > 0) simulation.schedule(RETRY_MS, () => this.#startWhenUp())
    else {
      const text = `the node of ${this.name} cannot start: ${describeError(error)}`
      handlers.refuse(new UsageError(text, { cause: error }))
    }
  }
}
