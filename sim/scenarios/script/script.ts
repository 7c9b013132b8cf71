// Plays the script of a scenario beside its programs.

import { checkNumber } from '../../../src/base/argument-checks.ts'
import { captureSite, withSite } from '../../../src/base/call-site.ts'
import { refuseUnknownOptions } from '../../../src/base/unknown-options.ts'
import { TimeoutError, UsageError } from '../../../src/errors.ts'
import { snapshotArguments } from '../actions/descriptions.ts'
import { type ExecutionContext, outside } from '../execution-context.ts'
import { userSite } from '../stack-traces.ts'
import type { ChosenFaults } from './chosen-faults.ts'
import type { Operator } from './operator.ts'
import type { ScriptTools } from './types.ts'

const TIMEOUT_MS = 60_000
/** A script may await other things than its tools for this long. */
const STUCK_MS = 1_800_000
const SOURCE_LENGTH_MAX = 120

export class Script {
  /** Whether its function has not ended yet. */
  isRunning = false
  readonly #context: ExecutionContext
  /** Each evaluates the condition of one runUntil(). */
  readonly #polls = new Set<() => void>()
  #stuckAt = STUCK_MS

  constructor(context: ExecutionContext) {
    this.#context = context
  }

  start(play: (tools: ScriptTools) => unknown, faults: ChosenFaults, operator: Operator): void {
    const context = this.#context
    const tools: ScriptTools = {
      off: this.#step('off', faults.off.bind(faults)),
      on: this.#step('on', faults.on.bind(faults)),
      unplug: this.#step('unplug', faults.unplug.bind(faults)),
      plug: this.#step('plug', faults.plug.bind(faults)),
      partition: this.#step('partition', faults.partition.bind(faults)),
      heal: this.#step('heal', faults.heal.bind(faults)),
      sleep: (ms) => this.#checked(() => this.#sleep(ms)),
      runUntil: (condition, options) => this.#checked(() => this.#runUntil(condition, options)),
      get lyre() {
        return operator.lyre
      },
    }

    const run = async (): Promise<void> => {
      await play(tools)
      if (this.#polls.size > 0)
        context.handlers.refuse(
          new UsageError('the script has ended during a runUntil(): await it'),
        )
      this.isRunning = false
    }
    this.isRunning = true
    context.clock.defer(() => void context.run(run).catch((error) => context.fail(error)))
  }

  /** Call it whenever programs may have done something. */
  poll(): void {
    for (const poll of this.#polls) poll()
    if (!this.isRunning || this.#context.clock.now() < this.#stuckAt) return
    const text = `the script has awaited something for ${STUCK_MS / 60_000} virtual minutes: give that wait a time limit, or use sleep() or runUntil()`
    this.#context.fail(withSite(new TimeoutError(text), { stack: '' }))
  }

  /** Lists each use of a tool among the last actions of a failure. */
  #step<Args extends unknown[]>(id: string, act: (...args: Args) => void): (...args: Args) => void {
    const context = this.#context
    const method = (...args: Args): void => {
      const describe = snapshotArguments(args, {})
      context.handlers.act(context, {
        kind: 'call',
        method,
        id,
        first: args[0],
        prepare: () => () => `${id}(${describe()})`,
      })
      this.#allow(0)
      this.#checked(() => outside(() => act(...args)))
    }
    return method
  }

  /** A wrong argument is a mistake in the scenario, which no other seed would avoid. */
  #checked<Result>(act: () => Result): Result {
    try {
      return act()
    } catch (error) {
      if (error instanceof UsageError)
        this.#context.handlers.refuse(
          new UsageError(`the script is wrong at ${userSite()}: ${error.message}`),
        )
      throw error
    }
  }

  #sleep(ms: number): Promise<void> {
    this.#allow(checkNumber('the milliseconds of sleep()', ms, { min: 0 }))
    return new Promise((resolve) => this.#context.clock.schedule(ms, resolve))
  }

  #runUntil(
    condition: () => unknown,
    options: { readonly timeoutMs?: number } = {},
  ): Promise<void> {
    if (typeof condition !== 'function')
      throw new UsageError('runUntil() needs a function. Await a promise directly')
    refuseUnknownOptions('runUntil()', options, { timeoutMs: true })
    const { timeoutMs = TIMEOUT_MS } = options
    this.#allow(checkNumber('timeoutMs', timeoutMs, { min: 0 }))

    const { clock, handlers } = this.#context
    const site = captureSite()
    return new Promise((resolve, reject) => {
      const end = (settle: () => void): void => {
        cancel()
        this.#polls.delete(poll)
        clock.defer(settle)
      }
      const poll = (): void => {
        try {
          const result = condition()
          if (result instanceof Promise)
            handlers.refuse(
              new UsageError(
                `the condition of runUntil() at ${userSite(site)} is async: write a loop with sleep()`,
              ),
            )
          if (result) end(resolve)
        } catch (error) {
          end(() => reject(error))
        }
      }
      const cancel = clock.schedule(timeoutMs, () => {
        const source = String(condition).replace(/\s+/g, ' ').slice(0, SOURCE_LENGTH_MAX)
        end(() =>
          reject(
            withSite(new TimeoutError(`${source} was still false after ${timeoutMs} ms`), site),
          ),
        )
      })
      this.#polls.add(poll)
      poll()
    })
  }

  #allow(ms: number): void {
    this.#stuckAt = Math.max(this.#stuckAt, this.#context.clock.now() + ms + STUCK_MS)
  }
}
