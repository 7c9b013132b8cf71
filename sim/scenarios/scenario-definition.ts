// Calls the function of a scenario, and collects its programs and checks.

import { checkInteger } from '../../src/base/argument-checks.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { UsageError } from '../../src/errors.ts'
import { type Broken, Checks } from './checks.ts'
import { type AnyCopy, type CopyRequest, createCopy } from './create-copy.ts'
import type { ExecutionContext } from './execution-context.ts'
import { loadEntries } from './files/lyre-entry-points.ts'
import { FILE_OPTIONS, fileOf } from './files/options.ts'
import { FileCopy } from './files/program-file-instance.ts'
import type { ProgramFileOptions } from './files/types.ts'
import type { CapacityTrial } from './plan-and-result-types.ts'
import type { CopySettings, SharedByCopies } from './program-instance.ts'
import type { ProgramOptions, Programs } from './program-types.ts'
import { addProject } from './project/add-project.ts'
import type { ProjectOptions, SimulatedProject } from './project/types.ts'
import type { ProgramProblem, Scenario, ScenarioTools } from './scenario.ts'
import type { ScriptTools } from './script/types.ts'
import { describeError, userSite } from './stack-traces.ts'

/** The most copies of one program. */
export const COUNT_MAX = 1_000

/** The programs and checks of one run. */
export class ScenarioDefinition {
  readonly checks = new Checks()
  /** By their names, in the order in which they start. */
  readonly copies = new Map<string, AnyCopy>()
  script: ((tools: ScriptTools) => unknown) | undefined
  /**
   * The programs whose `running` was read. If such a program never returns, `running` is empty and
   * a check may pass vacuously.
   */
  readonly #watched = new Set<string>()
  readonly #shared: SharedByCopies
  readonly #trial: CapacityTrial | undefined
  #isComplete = false

  /** @throws UsageError if the scenario is wrong. */
  constructor(
    { define }: Scenario,
    shared: SharedByCopies,
    executionContext: ExecutionContext,
    trial?: CapacityTrial,
  ) {
    this.#trial = trial
    this.#shared = shared

    let result: unknown
    try {
      result = executionContext.run(() => define(this.#tools()))
    } catch (error) {
      const site = userSite(error)
      const at = site === undefined ? '' : ` at ${site}`
      const text =
        error instanceof UsageError
          ? `the scenario is wrong${at}: ${error.message}`
          : `the scenario threw${at}: ${describeError(error)}`
      throw new UsageError(text, { cause: error })
    }
    this.#isComplete = true

    if (result instanceof Promise) {
      result.catch(() => {})
      throw new UsageError(
        'the function of the scenario is async: put its steps into script(async ({ off, on, sleep }) => { ... })',
      )
    }
    if (this.copies.size === 0) {
      throw new UsageError("the scenario has no program: add program('name', ({ lyre }) => ...)")
    }

    const programs = new Set([...this.copies.values()].map(({ settings }) => settings.program))
    if (trial !== undefined && !programs.has(trial.program)) {
      throw new UsageError(
        `the scenario has no program ${trial.program} for --capacity; it has ${[...programs].join(', ')}`,
      )
    }
    if (trial === undefined && this.checks.count === 0 && this.script === undefined) {
      throw new UsageError(
        "the scenario has no check: add always('name', () => ...) or eventually('name', () => ...)",
      )
    }
  }

  /** Whether a program is a file. */
  get hasFiles(): boolean {
    return [...this.copies.values()].some((copy) => copy instanceof FileCopy)
  }

  /**
   * Loads the programs that are files.
   * @throws UsageError if one cannot be loaded.
   */
  async load(isCounted: boolean, inert: readonly string[]): Promise<void> {
    // The updaters of a project need it.
    if (this.#shared.hasWifi) await loadEntries(['lyre/files'])
    const files = [...this.copies.values()].filter((copy) => copy instanceof FileCopy)
    await FileCopy.load(files, isCounted, inert)
  }

  /**
   * The first failure after the recovery period. Start failures come first: a check of `running`
   * may pass because a copy is missing.
   */
  checkEnd(): Broken | undefined {
    const broken = this.checks.checkEnd()
    for (const copy of this.copies.values()) {
      if (this.#shared.outages.has(copy.settings)) continue
      if (copy instanceof FileCopy) {
        const startFailure = copy.checkEnd()
        if (startFailure !== undefined) return startFailure
        continue
      }

      const { name, status, startError, settings } = copy
      const { program } = settings
      const failure = { kind: 'error', check: `${program} starts`, program: name } as const
      if (status === 'down') {
        return {
          ...failure,
          text: `the node of ${name} could not start: ${describeError(startError)}`,
        }
      }

      if (status !== 'starting' || !this.#watched.has(program)) continue
      const text =
        `${name} had still not returned after the recovery period, so checks of \`running\` did not see it. ` +
        'Let it return its state, and do its endless work without `await`'
      return { ...failure, text }
    }

    return broken
  }

  /** The problems of all copies that are not down. */
  problems(): ProgramProblem[] {
    // Checks call this after each event, and flatMap() and spreading are several times slower.
    const problems: ProgramProblem[] = []
    for (const { name, nodes } of this.copies.values()) {
      for (const lyre of nodes) {
        for (const { code, subject, text, severity, count, ageMs } of lyre.problems()) {
          problems.push({ name, code, subject, text, severity, count, ageMs })
        }
      }
    }
    return problems
  }

  /**
   * The warnings about loops whose last round has failed. every() catches their errors, so nothing
   * else would show them.
   */
  failingLoops(): string[] {
    const warnings = this.problems()
      .filter(({ code }) => code === 'round-failed')
      .map(({ name, code, text }) => {
        const { program } = (this.copies.get(name) as AnyCopy).settings
        const origin = this.#shared.caughtErrors.originOfRound(text)
        return `${program} still had the problem ${code} after the recovery period: ${origin}${text}`
      })
    return [...new Set(warnings)]
  }

  #tools(): ScenarioTools {
    const { simulation, deviceList } = this.#shared
    const early =
      <Args extends unknown[], Result>(name: string, add: (...args: Args) => Result) =>
      (...args: Args): Result => {
        if (!this.#isComplete) return add(...args)
        throw new UsageError(`call ${name}() in the function of the scenario itself, not later`)
      }
    const check = (kind: 'always' | 'eventually' | 'sometimes') =>
      early(kind, (name: string, test: unknown) => {
        if (this.#trial === undefined) this.checks.add(kind, name, test)
      })

    return {
      program: early('program', this.#add.bind(this)) as ScenarioTools['program'],
      project: early('project', this.#addProject.bind(this)),
      script: early('script', this.#addScript.bind(this)),
      tolerate: (error) => this.#shared.caughtErrors.tolerate(error),
      allow: early('allow', deviceList.change.bind(deviceList, 'allow')),
      disallow: early('disallow', deviceList.change.bind(deviceList, 'disallow')),
      always: check('always'),
      eventually: check('eventually'),
      sometimes: check('sometimes'),
      problems: () => this.problems(),
      now: () => simulation.now,
      get networkKey() {
        return deviceList.networkKey
      },
    }
  }

  #add(program: string, main: unknown, options: ProgramFileOptions = {}): Programs<unknown> {
    const file = typeof main === 'function' ? undefined : fileOf(main)
    if (typeof program !== 'string' || program === '' || (typeof main !== 'function' && !file)) {
      throw new UsageError(
        "program() needs a name and a function or a file: program('name', ({ lyre }) => ...), or program('name', new URL('./main.mjs', import.meta.url))",
      )
    }
    refuseUnknownOptions<Pick<ProgramFileOptions, keyof ProgramOptions>>('a program', options, {
      count: true,
      machine: true,
      address: true,
      node: true,
      roles: true,
      nodes: true,
      firewall: true,
      spare: true,
      fetch: true,
      ...(file !== undefined && FILE_OPTIONS),
    })
    const names = namesOf(program, program === this.#trial?.program ? this.#trial : options)
    this.#checkMachine(options)

    const code = file ?? (main as CopySettings['main'])
    for (const [index, name] of names.entries()) {
      const { machine = name } = options
      this.#addCopy({ program, name, machine, index, main: code, options })
    }
    return this.#handleOf(program)
  }

  #checkMachine({ machine, roles, nodes }: ProgramFileOptions): void {
    if (machine === undefined) return

    const machines = [...this.copies.values()]
      .filter(({ settings }) => settings.machine !== settings.name)
      .map(({ settings }) => settings.machine)
    if (!machines.includes(machine)) {
      const known = [...new Set(machines)].join(', ')
      const advice = known === '' ? 'call project() before this program()' : `it has ${known}`
      throw new UsageError(`the project has no machine ${String(machine)}: ${advice}`)
    }
    if (roles !== undefined || nodes !== undefined)
      throw new UsageError(
        `a program on ${machine} has the rights of that machine: remove roles and nodes`,
      )
  }

  #addScript(play: (tools: ScriptTools) => unknown): void {
    if (typeof play !== 'function' || this.script !== undefined)
      throw new UsageError('a scenario has one script(async ({ off, on, sleep }) => { ... })')
    if (this.#trial === undefined) this.script = play
  }

  #addProject(options?: ProjectOptions): SimulatedProject {
    const { warn, hasWifi, caughtErrors, deviceList, handlers, work } = this.#shared
    deviceList.admitKeyless(handlers.refuse)
    const unservedServiceIn = caughtErrors.unservedServiceIn.bind(caughtErrors)
    const addCopy = this.#addCopy.bind(this)
    const handleOf = this.#handleOf.bind(this)
    return addProject(
      {
        tools: this.#tools(),
        addCopy,
        handleOf,
        warn,
        unservedServiceIn,
        work,
        hasWifi,
        trial: this.#trial,
      },
      options,
    )
  }

  #addCopy(request: CopyRequest): AnyCopy {
    const { program, name, machine, index } = request
    for (const { settings: other } of this.copies.values()) {
      if (other.name === name || (index === 0 && other.program === program)) {
        const taken = this.copies.has(name) ? name : program
        throw new UsageError(`two programs have the name ${taken}: give each its own`)
      }
      if (other.machine === name || other.name === machine) {
        throw new UsageError(`the project has a machine ${machine}: give program() another name`)
      }
    }

    const copy = createCopy(request, this.#shared)
    this.copies.set(name, copy)
    return copy
  }

  #handleOf(program: string): Programs<unknown> {
    const copies = [...this.copies.values()].filter(({ settings }) => settings.program === program)
    const watched = this.#watched
    return {
      copies,
      get running() {
        watched.add(program)
        return copies.filter(({ status }) => status === 'running').map(({ state }) => state)
      },
    }
  }
}

function namesOf(program: string, { count }: ProgramFileOptions): string[] {
  if (count === undefined) return [program]
  checkInteger('count', count, { min: 1, max: COUNT_MAX })
  return Array.from({ length: count }, (_, index) => `${program}-${index + 1}`)
}
