// `lyre completion`: prints a script with which bash, zsh or fish completes subcommands, flags and
// some values. The scripts are made from the declarations of the subcommands, so that none can be
// forgotten.

import { Argument, type Option } from 'commander'
import type { Subcommand as Command } from '../shared/subcommand.ts'

const SHELLS = ['bash', 'zsh', 'fish'] as const
type Shell = (typeof SHELLS)[number]

/** The completions for the value of a flag. */
type Values =
  | { readonly type: 'none' }
  | { readonly type: 'words'; readonly words: readonly string[] }
  | { readonly type: 'files' }
  | { readonly type: 'interfaces' }

interface Flag {
  /** `--name`. */
  readonly flag: string
  readonly what: string
  /** The completions for its value, or undefined if it has none. */
  readonly values: Values | undefined
  readonly isList: boolean
}

interface Subcommand {
  readonly name: string
  readonly what: string
  readonly flags: readonly Flag[]
  readonly subcommands: readonly Subcommand[]
  /** The possible values of the subcommand's positional argument. */
  readonly words: readonly string[]
  readonly takesFile: boolean
}

/** Declares the argument and the action of `lyre completion`. */
export function declare(subcommand: Command): void {
  subcommand
    .addArgument(new Argument('<shell>', 'the shell').choices(SHELLS))
    .addHelpText(
      'after',
      `
Examples:
  eval "$(lyre completion bash)"                 # in ~/.bashrc
  eval "$(lyre completion zsh)"                  # in ~/.zshrc, after compinit
  lyre completion fish > ~/.config/fish/completions/lyre.fish`,
    )
    .setAction((_, { output }, shell: Shell) => {
      output.write(completionOf(subcommand.parent as Command, shell))
      return 0
    })
}

function completionOf(program: Command, shell: Shell): string {
  const subcommands = subcommandsOf(program)
  if (shell === 'bash') return bash(subcommands)
  return shell === 'zsh' ? zsh(subcommands) : fish(subcommands)
}

const HELP: Flag = {
  flag: '--help',
  what: 'display help',
  values: undefined,
  isList: false,
}
/** Lists the network interfaces, in any shell. */
const INTERFACES = 'ls /sys/class/net 2>/dev/null || ifconfig -l 2>/dev/null'

function subcommandsOf(command: Command): Subcommand[] {
  const visible = command.createHelp().visibleCommands(command) as Command[]
  return visible
    .filter((subcommand) => subcommand.name() !== 'help')
    .map((subcommand) => {
      const [argument] = subcommand.registeredArguments
      return {
        name: subcommand.name(),
        what: subcommand.description(),
        flags: [
          ...subcommand.options
            .filter(({ hidden }) => !hidden)
            .map((option) => flagOf(subcommand, option)),
          HELP,
        ],
        subcommands: subcommandsOf(subcommand),
        words: argument?.argChoices ?? [],
        takesFile: argument?.name() === 'file',
      }
    })
}

function flagOf(subcommand: Command, option: Option): Flag {
  const takesValue = option.required || option.optional
  return {
    flag: option.long ?? '',
    what: option.description,
    values: takesValue ? valuesOf(option) : undefined,
    isList: subcommand.isList(option),
  }
}

function valuesOf(option: Option): Values {
  if (option.argChoices !== undefined) return { type: 'words', words: option.argChoices }
  if (option.name() === 'interface') return { type: 'interfaces' }
  return /[<[](file|folder)[\]>]/.test(option.flags) ? { type: 'files' } : { type: 'none' }
}

// bash: completes the value of the flag before the cursor, or else flags and subcommands.

function bash(subcommands: readonly Subcommand[]): string {
  const cases = paths(subcommands).flatMap(({ path, subcommand }) => [
    ...subcommand.flags.flatMap(({ flag, values }) =>
      values === undefined ? [] : [`    '${path} ${flag}') ${bashValues(values)}; return ;;`],
    ),
  ])

  const words = paths(subcommands).map(({ path, subcommand }) => {
    const offered = [...subcommand.subcommands.map(({ name }) => name), ...subcommand.words]
    const flags = subcommand.flags.map(({ flag }) => flag)
    const files = subcommand.takesFile
      ? '; [[ $cur == -* ]] || COMPREPLY+=($(compgen -f -- "$cur"))'
      : ''
    return `    '${path}') COMPREPLY=($(compgen -W '${[...offered, ...flags].join(' ')}' -- "$cur"))${files} ;;`
  })

  const names = [...subcommands.map(({ name }) => name), '--help', '--version'].join(' ')
  const nested = paths(subcommands).filter(({ path }) => path.includes(' '))
  return `# For bash: eval "$(lyre completion bash)"
_lyre() {
  local cur=\${COMP_WORDS[COMP_CWORD]} before=\${COMP_WORDS[COMP_CWORD-1]} verb=\${COMP_WORDS[1]}
  COMPREPLY=()
  # bash takes \`--flag=value\` for three words.
  if [[ $cur == '=' ]]; then cur=
  elif [[ $before == '=' ]]; then before=\${COMP_WORDS[COMP_CWORD-2]}
  fi
  if ((COMP_CWORD == 1)); then
    COMPREPLY=($(compgen -W '${names}' -- "$cur"))
    return
  fi
  local word
  for word in "\${COMP_WORDS[@]:2:COMP_CWORD-2}"; do
    case "\${COMP_WORDS[1]} $word" in
      ${nested.map(({ path }) => `'${path}'`).join(' | ')}) verb="\${COMP_WORDS[1]} $word" ;;
    esac
  done
  case "$verb $before" in
${cases.join('\n')}
  esac
  case "$verb" in
${words.join('\n')}
  esac
}
complete -o filenames -F _lyre lyre
`
}

function bashValues(values: Values): string {
  switch (values.type) {
    case 'none':
      return ':'
    case 'files':
      return 'COMPREPLY=($(compgen -f -- "$cur"))'
    case 'interfaces':
      return `COMPREPLY=($(compgen -W "$(${INTERFACES})" -- "$cur"))`
    case 'words':
      return `COMPREPLY=($(compgen -W '${values.words.join(' ')}' -- "$cur"))`
  }
}

/** Each subcommand with the words that lead to it: `sim`, `sim replay`. */
function paths(
  subcommands: readonly Subcommand[],
  prefix = '',
): { path: string; subcommand: Subcommand }[] {
  return subcommands.flatMap((subcommand) => {
    const path = prefix + subcommand.name
    return [{ path, subcommand }, ...paths(subcommand.subcommands, `${path} `)]
  })
}

// zsh: the script only declares the flags, and zsh's _arguments completes them.

function zsh(subcommands: readonly Subcommand[]): string {
  return `#compdef lyre
# For zsh: eval "$(lyre completion zsh)"
${paths(subcommands)
  .map(({ path, subcommand }) => zshFunction(path, subcommand))
  .join('\n')}
_lyre() {
  local context state line
  typeset -A opt_args
  _arguments -C '(- *)--help[display help]' '(- *)--version[display the version]' '1: :->verb' '*:: :->rest'
  case $state in
    verb) ${zshDescribe(subcommands)} ;;
    rest) (( $+functions[_lyre_$words[1]] )) && _lyre_$words[1] ;;
  esac
}
if [[ $funcstack[1] == _lyre ]]; then _lyre "$@"; else compdef _lyre lyre; fi
`
}

function zshFunction(path: string, { flags, subcommands, words, takesFile }: Subcommand): string {
  const specs = flags.map(({ flag, what, values, isList }) => {
    const value = values === undefined ? '' : `:${flag.slice(2)}:${zshValues(values)}`
    return `'${isList ? '*' : ''}${flag}[${zshQuoted(what)}]${value}'`
  })
  if (words.length > 0) specs.push(`'1: :(${words.join(' ')})'`)
  if (takesFile && subcommands.length === 0) specs.push("'1:file:_files'")
  const name = `_lyre_${path.replaceAll(' ', '_')}`
  if (subcommands.length === 0) return `${name}() {\n  _arguments ${specs.join(' \\\n    ')}\n}`
  return `${name}() {
  local context state line
  _arguments -C ${specs.join(' \\\n    ')} \\
    '1: :->verb' '*:: :->rest'
  case $state in
    verb) ${zshDescribe(subcommands)}${takesFile ? '; _files' : ''} ;;
    rest) (( $+functions[${name}_$words[1]] )) && ${name}_$words[1] ;;
  esac
}`
}

function zshDescribe(subcommands: readonly Subcommand[]): string {
  const lines = subcommands.map(({ name, what }) => `'${name}:${zshQuoted(what)}'`)
  return `local -a verbs=(${lines.join(' ')}); _describe verb verbs`
}

function zshValues(values: Values): string {
  switch (values.type) {
    case 'none':
      return ''
    case 'files':
      return '_files'
    case 'interfaces':
      return `($(${INTERFACES}))`
    case 'words':
      return `(${values.words.join(' ')})`
  }
}

function zshQuoted(text: string): string {
  return text.replaceAll("'", "'\\''").replaceAll(/[[\]:]/g, '\\$&')
}

// fish: a line for each thing that can be completed.

function fish(subcommands: readonly Subcommand[]): string {
  const head = "complete -c lyre -n '__lyre_at'"
  const lines = [
    '# For fish: lyre completion fish | source',
    'function __lyre_at',
    '  set -l words (commandline -opc)',
    '  test "$words[2]" = "$argv[1]"; or return 1',
    '  for word in $argv[2..]; contains -- $word $words; or return 1; end',
    'end',
    'complete -c lyre -f',
    `${head} -l help -d 'display help'`,
    `${head} -l version -d 'display the version'`,
    ...subcommands.map(({ name, what }) => `${head} -a ${name} -d ${fishQuoted(what)}`),
  ]
  for (const { path, subcommand } of paths(subcommands))
    lines.push(...fishSubcommand(path, subcommand))
  return `${lines.join('\n')}\n`
}

function fishSubcommand(
  path: string,
  { flags, subcommands, words, takesFile }: Subcommand,
): string[] {
  const without = subcommands.map(({ name }) => `; and not __lyre_at ${path} ${name}`).join('')
  const head = `complete -c lyre -n '__lyre_at ${path}${without}'`
  const lines = flags.map(({ flag, what, values }) => {
    const value = values === undefined ? '' : ` ${fishValues(values)}`
    return `${head} -l ${flag.slice(2)}${value} -d ${fishQuoted(what)}`
  })
  for (const { name, what } of subcommands) lines.push(`${head} -a ${name} -d ${fishQuoted(what)}`)
  if (words.length > 0) lines.push(`${head} -a '${words.join(' ')}'`)
  if (takesFile) lines.push(`${head} -F`)
  return lines
}

function fishValues(values: Values): string {
  switch (values.type) {
    case 'none':
      return '-x'
    case 'files':
      return '-r -F'
    case 'interfaces':
      return `-x -a '(${INTERFACES})'`
    case 'words':
      return `-x -a '${values.words.join(' ')}'`
  }
}

function fishQuoted(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`
}
