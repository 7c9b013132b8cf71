// A subcommand of the command line, and the environment variables for its flags. A flag on the
// command line overrides its variable. Shared flags have variables such as LYRE_INTERFACE. For
// other flags, the variable's name includes the subcommand: LYRE_SIM_NODES.

import {
  Command,
  type ErrorOptions,
  type Help,
  InvalidArgumentError,
  Option,
  type ParseOptionsResult,
} from 'commander'
import {
  DEFAULT_NAME_VARIABLE,
  parseList,
  readSwitch,
  readVariable,
  splitList,
  TEXT_OPTIONS,
  type TextOption,
  withoutReturn,
} from '../../src/node/options/flag-options.ts'
import type { ProcessIo } from './process-io.ts'

const HELP_WIDTH = 80
/**
 * Matches flags. Anything else that begins with a dash is an argument, such as the text
 * `- two eggs`.
 */
const FLAG = /^--?[a-z][\w-]*(=|$)/i
/**
 * Matches flags that name a peer or a group. Repeating one is an error, because the earlier target
 * would be dropped silently.
 */
const TARGET = /<(peer|node|group)>$/

/** A flag whose environment variable is shared between subcommands, such as LYRE_JSON. */
export class SharedFlag extends Option {
  readonly variable: string

  /** @param prefix the words between LYRE_ and the flag's name in its environment variable. */
  constructor(flags: string, description: string, prefix: readonly string[] = []) {
    super(flags, description)
    this.variable = variableOf([...prefix, this.name()])
  }
}

/** A flag that sets an option of the node. */
export class NodeFlag extends SharedFlag {
  override readonly variable: string

  constructor(row: TextOption, description = row.what) {
    super(row.flag, description)
    this.variable = row.variable
    const { parse, repeats } = row
    if (parse === undefined) return
    if (repeats) this.argParser(repeated(parse))
    else this.argParser(parse)
  }
}

/**
 * @param prefix the words between LYRE_ and the flag's name in its environment variable. The
 *   default is the subcommand.
 */
export function createFlag(flags: string, what: string, prefix?: readonly string[]): Option {
  return prefix === undefined ? new Option(flags, what) : new SharedFlag(flags, what, prefix)
}

/** The parser of a flag that can be given several times. */
export interface ListParser<Value> {
  (text: string, others?: readonly Value[]): readonly Value[]
  readonly parseVariable: (text: string) => readonly Value[]
}

/**
 * The parser of a repeatable flag that takes one value each time. Its environment variable holds a
 * list.
 */
export function repeated<Value>(parse: (text: string) => Value): ListParser<Value> {
  const collect = (text: string, others: readonly Value[] = []) => [...others, parse(text)]
  return Object.assign(collect, { parseVariable: (text: string) => parseList(text, parse) })
}

/**
 * The parser of a repeatable flag that takes a comma-separated list. Empty items go to `parse` too:
 * `$A,$B` may have an unset variable.
 */
export function commaSeparated<Value>(parse: (text: string) => Value): ListParser<Value> {
  const parseVariable = (text: string) => splitList(text).map((value) => parse(value))
  const collect = (text: string, others: readonly Value[] = []) => [
    ...others,
    ...parseVariable(text),
  ]
  return Object.assign(collect, { parseVariable })
}

/** One invocation of the command. */
export interface Call {
  io: ProcessIo
  /** Set by the subcommand when it ends. */
  exitCode: number
}

/**
 * A Commander command whose flags also have environment variables, and whose action returns an exit
 * code.
 */
export class Subcommand extends Command {
  readonly #call: Call
  /** The subcommand as users type it: `lyre log stats`. */
  readonly #path: string
  /** The flags that can be given several times, with the parsers of their variables. */
  readonly #lists = new Map<Option, (text: string) => unknown>()

  constructor(name: string, call: Call, path = name) {
    super(name)
    this.#call = call
    this.#path = path
  }

  get io(): ProcessIo {
    return this.#call.io
  }

  override createCommand(name = ''): Subcommand {
    return new Subcommand(name, this.#call, `${this.#path} ${name}`)
  }

  /**
   * Wraps the flag's parser: strips a carriage return from the value, and turns any error into a
   * usage error.
   */
  override addOption(option: Option): this {
    if (option.isBoolean()) return super.addOption(option)
    const parse: (text: string, previous: unknown) => unknown = option.parseArg ?? String
    const { parseVariable } = parse as Partial<ListParser<unknown>>
    if (parseVariable !== undefined) this.#lists.set(option, parseVariable)
    option.argParser((text, previous) => {
      try {
        const value = parse(withoutReturn(text), previous)
        if (this.isList(option) || !isOtherTarget(option, previous, value)) return value
        throw new Error(`${this.#path} takes one ${option.long}, and has '${previous}' already.`)
      } catch (error) {
        throw new InvalidArgumentError((error as Error).message)
      }
    })
    return super.addOption(option)
  }

  /** Adds a paragraph to --help that names the variables of all flags. */
  override createHelp(): Help {
    const help = super.createHelp()
    const format = help.formatHelp.bind(help)
    help.formatHelp = (subcommand, helper) => {
      const variables = this.options.map((option) => this.variableFor(option)).join(', ')
      const text = help.boxWrap(`Each flag has a variable: ${variables}.`, HELP_WIDTH)
      const hasNone = this.parent === null || variables === ''
      return `${format(subcommand, helper).trimEnd()}\n${hasNone ? '' : `\n${text}\n`}`
    }
    return help
  }

  /**
   * Sets the action of the subcommand. It gets the flags, the ProcessIo and the arguments, and
   * returns an exit code.
   */
  setAction<Settings, Arguments extends unknown[]>(
    act: (settings: Settings, io: ProcessIo, ...words: Arguments) => number | Promise<number>,
  ): this {
    return this.action(async () => {
      const words = this.processedArgs as Arguments
      this.#call.exitCode = await act(this.opts() as Settings, this.#call.io, ...words)
    })
  }

  /** The name of the variable for a flag. */
  variableFor(option: Option): string {
    return option instanceof SharedFlag ? option.variable : variableOf([this.name(), option.name()])
  }

  /** Whether a flag can be given several times. */
  isList(option: Option): boolean {
    return this.#lists.has(option)
  }

  /** Reads the variables of flags that are not on the command line. */
  complete(): void {
    this.#takeFlagsBeforeName()
    for (const option of this.options) {
      const text = this.#readVariable(this.variableFor(option))
      const key = option.attributeName()
      if (text === undefined || this.getOptionValueSource(key) === 'cli') continue
      const value = this.#parseVariable(option, text)
      // `false` is stored only for node options, whose default may be true: a node uses IPv6 by
      // default if it has no IPv4 address.
      if (value === false && !(option instanceof NodeFlag)) continue
      this.setOptionValueWithSource(key, value, 'env')
    }
  }

  #readVariable(name: string): string | undefined {
    const text = readVariable(this.io.variables, name)
    if (name !== TEXT_OPTIONS.name.variable) return text
    return text ?? readVariable(this.io.variables, DEFAULT_NAME_VARIABLE)
  }

  /**
   * Inherits the flags of the parent command, so that `lyre trace --peer ada show FILE` means
   * `lyre trace show --peer ada FILE`.
   */
  #takeFlagsBeforeName(): void {
    const { parent } = this
    for (const option of parent?.options ?? []) {
      const key = option.attributeName()
      if (parent?.getOptionValueSource(key) !== 'cli') continue
      if (!this.options.some((own) => own.attributeName() === key)) {
        this.error(`error: ${this.#path} has no ${option.long}.`)
      }
      if (this.getOptionValueSource(key) !== 'cli') {
        this.setOptionValueWithSource(key, parent.getOptionValue(key), 'cli')
      } else if (isOtherTarget(option, parent.getOptionValue(key), this.getOptionValue(key))) {
        this.error(
          `error: ${option.long} is before and after '${this.name()}'. Give it in one place.`,
        )
      }
    }
  }

  override parseOptions(args: string[]): ParseOptionsResult {
    this.#refuseMissingValues(args)
    const { operands, unknown } = super.parseOptions(args)
    if (!this.#takesText) return { operands, unknown }
    const isFlag = (word: string) => FLAG.test(word)
    const words = unknown.filter((word) => !isFlag(word))
    return { operands: [...operands, ...words], unknown: unknown.filter(isFlag) }
  }

  /**
   * In `--name $NAME --key=FILE` with an empty variable, Commander would take the second flag as
   * the name.
   */
  #refuseMissingValues(args: readonly string[]): void {
    const find = (word: string): Option | undefined =>
      this.options.find(({ long, short }) => word === long || word === short)
    const words = args.values()
    for (const word of words) {
      if (word === '--' || this.commands.some((subcommand) => subcommand.name() === word)) return
      if (!find(word)?.required) continue
      const { value = '' } = words.next()
      const [next = ''] = value.split('=')
      if (find(next) === undefined && value !== '--help' && value !== '--') continue
      this.error(
        `error: ${word} has no value, because ${next} follows it. Give it one, or write ${word}=${next} if that is the value.`,
      )
    }
  }

  /** Adds advice to an error message. */
  override error(message: string, options?: ErrorOptions): never {
    const help = `Try ${this.#path} --help.`
    switch (options?.code) {
      case 'commander.excessArguments':
        return super.error(`${this.#explainExcess()}\n${help}`, options)
      case 'commander.unknownCommand':
        // Docker and kubectl have this name for what programs print.
        if (this.parent !== null || this.args[0] !== 'logs') break
        return super.error(
          `error: unknown command 'logs'\n(Did you mean output, for what programs print, or log?)\n${help}`,
          options,
        )
      case 'commander.unknownOption':
        if (!this.#takesText) break
        return super.error(
          `${message}\nIf this is text, write -- before it: ${this.#path} [options] -- -x\n${help}`,
          options,
        )
    }
    return super.error(`${message}\n${help}`, options)
  }

  /** False for a command with subcommands, which passes the remaining words on unchanged. */
  get #takesText(): boolean {
    return this.registeredArguments.length > 0 && this.commands.length === 0
  }

  #explainExcess(): string {
    const word = this.args[this.registeredArguments.length]
    const subcommands = this.commands.map((subcommand) => `${this.#path} ${subcommand.name()}`)
    if (subcommands.length > 0 && this.registeredArguments.length === 0) {
      return `error: unknown command '${this.#path} ${word}'. Known are: ${subcommands.join(', ')}.`
    }
    const count = this.registeredArguments.length
    const expected =
      count === 0 ? 'only options' : count === 1 ? 'one argument' : `${count} arguments`
    return `error: ${this.#path} takes ${expected}. '${word}' is too much.`
  }

  #parseVariable(option: Option, text: string): unknown {
    const variable = this.variableFor(option)
    // A flag with an optional value can also be turned on or off, like a boolean flag.
    const isOn = option.required ? undefined : readSwitch(text)
    if (isOn !== undefined) return isOn
    const parse = this.#lists.get(option) ?? option.parseArg
    if (parse === undefined) {
      return this.error(`error: the variable ${variable} has to be 1 or 0, not '${text}'.`)
    }
    try {
      return parse(text, undefined)
    } catch (error) {
      const { message } = error as Error
      return this.error(`error: the variable ${variable} has the value '${text}'. ${message}`)
    }
  }
}

function isOtherTarget({ flags }: Option, earlier: unknown, later: unknown): boolean {
  return TARGET.test(flags) && earlier !== undefined && String(earlier) !== String(later)
}

/** Represents the positional arguments in the sets of withChoice(). */
export const ARGUMENTS = 'arguments'

/**
 * Declares mutually exclusive sets of flags. If a flag of one set is typed, the environment
 * variables of the other sets are ignored.
 */
export function withChoice(subcommand: Command, ...sets: readonly (readonly string[])[]): Command {
  const isFrom = (set: readonly string[], source: 'cli' | 'env') =>
    set.some((flag) => subcommand.getOptionValueSource(flag) === source)
  return subcommand.hook('preAction', (_, acting) => {
    if (acting !== subcommand) return
    const typedSets = sets.filter(
      (set) => isFrom(set, 'cli') || (set.includes(ARGUMENTS) && subcommand.args.length > 0),
    )
    if (typedSets.length === 0) return
    for (const flag of sets.filter((set) => !typedSets.includes(set)).flat()) {
      if (isFrom([flag], 'env')) subcommand.setOptionValue(flag, undefined)
    }
  })
}

/** The name of an environment variable: `['sim', 'nodes']` gives LYRE_SIM_NODES. */
export function variableOf(words: readonly string[]): string {
  return `LYRE_${words.join('_').toUpperCase().replaceAll('-', '_')}`
}
