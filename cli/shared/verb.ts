// A verb of the command line, and the environment variables for its flags. A flag on the command line overrides its variable.
// Flags that several verbs share have variables such as LYRE_INTERFACE. The variables of all others contain the verb:
// LYRE_SIM_NODES.

import { Command, type ErrorOptions, type Help, Option, type ParseOptionsResult } from 'commander'
import type { Surroundings } from './surroundings.ts'

/** Variables of flags that can be given several times. They hold several values, separated by commas. */
const LISTS: readonly string[] = [
  'LYRE_INTERFACE',
  'LYRE_GROUP',
  'LYRE_HEADER',
  'LYRE_CONNECT',
  'LYRE_GOSSIP_CONNECT',
  'LYRE_LEADER_PEER',
  'LYRE_LOG_PEER',
  'LYRE_LOG_NODE',
  'LYRE_LOG_EVENT',
  'LYRE_LOG_GROUP',
  'LYRE_MQTT_VALUE',
  'LYRE_MQTT_GROUP',
  'LYRE_MQTT_CALL',
  'LYRE_MQTT_DEVICE',
  'LYRE_MQTT_LINK',
  'LYRE_PEERS_PEER',
  'LYRE_PIPE_WANT',
  'LYRE_SERVICES_PEER',
  'LYRE_STATUS_PEER',
  'LYRE_VALUES_PEER',
  'LYRE_WATCH_PEER',
  'LYRE_WEB_ALIAS',
]
/** The values that turn a switch on or off. */
const ON = ['1', 'true', 'yes', 'on']
const OFF = ['', '0', 'false', 'no', 'off']

const HELP_WIDTH = 80
/** Matches flags. Anything else that begins with a dash is an argument, such as the text `- two eggs`. */
const FLAG = /^--?[a-z][\w-]*(=|$)/i

/** A flag whose variable does not contain the verb. */
export class SharedFlag extends Option {
  readonly variable: string

  /** @param prefix words before the name in the variable. @param suffix words after it. */
  constructor(
    flags: string,
    description: string,
    prefix: readonly string[] = [],
    suffix: readonly string[] = [],
  ) {
    super(flags, description)
    this.variable = variableOf([...prefix, this.name(), ...suffix])
  }
}

/** @param prefix words before the name in the variable. Without them, the variable contains the verb. */
export function createFlag(flags: string, what: string, prefix?: readonly string[]): Option {
  return prefix === undefined ? new Option(flags, what) : new SharedFlag(flags, what, prefix)
}

/** One call of the command. */
export interface Call {
  readonly surroundings: Surroundings
  /** Set by the verb when it ends. */
  exitCode: number
}

/** A verb: a command of Commander with variables, and with an action that returns an exit code. */
export class Verb extends Command {
  readonly #call: Call
  /** The verb as users type it: `lyre log stats`. */
  readonly #path: string

  constructor(name: string, call: Call, path = name) {
    super(name)
    this.#call = call
    this.#path = path
  }

  get surroundings(): Surroundings {
    return this.#call.surroundings
  }

  override createCommand(name = ''): Verb {
    return new Verb(name, this.#call, `${this.#path} ${name}`)
  }

  /** Adds a paragraph to --help that names the variables of all flags. */
  override createHelp(): Help {
    const help = super.createHelp()
    const format = help.formatHelp.bind(help)
    help.formatHelp = (verb, helper) => {
      const variables = this.options.map((option) => this.variableFor(option)).join(', ')
      const text = help.boxWrap(`Each flag has a variable: ${variables}.`, HELP_WIDTH)
      const hasNone = this.parent === null || variables === ''
      return `${format(verb, helper).trimEnd()}\n${hasNone ? '' : `\n${text}\n`}`
    }
    return help
  }

  /** Sets the action of the verb. It gets the flags, the surroundings and the arguments, and returns an exit code. */
  performs<Settings, Arguments extends unknown[]>(
    act: (
      settings: Settings,
      surroundings: Surroundings,
      ...words: Arguments
    ) => number | Promise<number>,
  ): this {
    return this.action(async () => {
      const words = this.processedArgs as Arguments
      this.#call.exitCode = await act(this.opts() as Settings, this.#call.surroundings, ...words)
    })
  }

  /** The name of the variable for a flag. */
  variableFor(option: Option): string {
    return option instanceof SharedFlag ? option.variable : variableOf([this.name(), option.name()])
  }

  /** Whether a flag can be given several times. */
  isList(option: Option): boolean {
    return LISTS.includes(this.variableFor(option))
  }

  /** Reads the variables of flags that are not on the command line. */
  complete(): void {
    this.#takeFlagsBeforeName()
    for (const option of this.options) {
      const variable = this.variableFor(option)
      const value = this.#call.surroundings.variables[variable]
      const key = option.attributeName()
      if (value === undefined || this.getOptionValueSource(key) === 'cli') continue
      if (option.isBoolean()) {
        const isOn = ON.includes(value.toLowerCase())
        if (isOn) this.setOptionValueWithSource(key, true, 'env')
        else if (!OFF.includes(value.toLowerCase())) {
          this.error(`error: the variable ${variable} has to be 1 or 0, not '${value}'.`)
        }
      } else if (value !== '' && !isAboutService(variable, value)) {
        this.setOptionValueWithSource(key, this.#parse(option, { variable, value }), 'env')
      }
    }
  }

  /** `lyre trace --peer ada show FILE` is `lyre trace show --peer ada FILE`. */
  #takeFlagsBeforeName(): void {
    const { parent } = this
    for (const option of parent?.options ?? []) {
      const key = option.attributeName()
      if (parent?.getOptionValueSource(key) !== 'cli') continue
      if (!this.options.some((own) => own.attributeName() === key)) {
        this.error(`error: ${this.#path} has no ${option.long}.`)
      }
      if (this.getOptionValueSource(key) === 'cli') continue
      this.setOptionValueWithSource(key, parent.getOptionValue(key), 'cli')
    }
  }

  override parseOptions(args: string[]): ParseOptionsResult {
    const { operands, unknown } = super.parseOptions(args)
    if (!this.#takesText) return { operands, unknown }
    const isFlag = (word: string) => FLAG.test(word)
    const words = unknown.filter((word) => !isFlag(word))
    return { operands: [...operands, ...words], unknown: unknown.filter(isFlag) }
  }

  /** Adds advice to an error message. */
  override error(message: string, options?: ErrorOptions): never {
    const help = `Try ${this.#path} --help.`
    switch (options?.code) {
      case 'commander.excessArguments':
        return super.error(`${this.#explainExcess()}\n${help}`, options)
      case 'commander.unknownOption':
        if (!this.#takesText) break
        return super.error(
          `${message}\nIf this is text, write -- before it: ${this.#path} [options] -- -x\n${help}`,
          options,
        )
    }
    return super.error(`${message}\n${help}`, options)
  }

  /** A verb with verbs of its own passes on the words after their name as they are. */
  get #takesText(): boolean {
    return this.registeredArguments.length > 0 && this.commands.length === 0
  }

  #explainExcess(): string {
    const word = this.args[this.registeredArguments.length]
    const verbs = this.commands.map((verb) => `${this.#path} ${verb.name()}`)
    if (verbs.length > 0 && this.registeredArguments.length === 0) {
      return `error: unknown command '${this.#path} ${word}'. Known are: ${verbs.join(', ')}.`
    }
    const count = this.registeredArguments.length
    const expected =
      count === 0 ? 'only options' : count === 1 ? 'one argument' : `${count} arguments`
    return `error: ${this.#path} takes ${expected}. '${word}' is too much.`
  }

  #parse(
    option: Option,
    { variable, value }: { readonly variable: string; readonly value: string },
  ): unknown {
    const { parseArg } = option
    if (parseArg === undefined) return value
    const parts = this.isList(option) ? value.split(',') : [value]
    try {
      return parts.reduce((values: unknown, part) => parseArg(part, values), undefined)
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error)
      return this.error(`error: the variable ${variable} has the value '${value}'. ${reason}`)
    }
  }
}

/** Stands for the arguments of a verb in the sets of withChoice(). */
export const ARGUMENTS = 'arguments'

/** Sets of flags that exclude each other. If the command line has one of a set, variables for the other sets are ignored. */
export function withChoice(verb: Command, ...sets: readonly (readonly string[])[]): Command {
  const isFrom = (set: readonly string[], source: 'cli' | 'env') =>
    set.some((flag) => verb.getOptionValueSource(flag) === source)
  return verb.hook('preAction', (_, acting) => {
    if (acting !== verb) return
    const said = sets.filter(
      (set) => isFrom(set, 'cli') || (set.includes(ARGUMENTS) && verb.args.length > 0),
    )
    if (said.length === 0) return
    for (const flag of sets.filter((set) => !said.includes(set)).flat()) {
      if (isFrom([flag], 'env')) verb.setOptionValue(flag, undefined)
    }
  })
}

/** LYRE_SIM_NODES, of the words `sim` and `nodes`. */
export function variableOf(words: readonly string[]): string {
  return `LYRE_${words.join('_').toUpperCase().replaceAll('-', '_')}`
}

/**
 * Whether Kubernetes or Docker set a variable to describe a service called `lyre`. Kubernetes sets LYRE_PORT=tcp://10.43.7.9:5671,
 * and links of Docker also set LYRE_NAME=/web/lyre. Their other variables have names that no flag has.
 */
function isAboutService(variable: string, value: string): boolean {
  if (variable.endsWith('_PORT')) return /^(tcp|udp|sctp):\/\//.test(value)
  const [, service] = /^\/[^/]+\/([^/]+)$/.exec(value) ?? []
  return service !== undefined && variable === `${service.toUpperCase().replaceAll('-', '_')}_NAME`
}
