/**
 * The pages of the reference that are generated from the code. `npm run tables` writes them, and a
 * test keeps them current.
 */

import { readFileSync } from 'node:fs'
import { relative } from 'node:path/posix'
import { PassThrough } from 'node:stream'
import type { Command, Option } from 'commander'
import { createProgram } from '../../cli/program.ts'
import type { Call, Subcommand } from '../../cli/shared/subcommand.ts'
import type { Kind } from '../../src/fleet/verdict/findings.ts'
import { COMMANDS, type Consequence, consequenceOf } from '../../src/fleet/verdict/table.ts'
import { jsonSchema } from '../../src/project/format.ts'
import { formatMarkdown } from './markdown.ts'

const NOTICE = 'This page is generated from the code by `npm run tables`.'
const NETWORK = 'Network:'
const PLACES = new Map([
  ['status', 'S'],
  ['event', 'W'],
  ['doctor', 'D'],
  ['machine', 'M'],
])

const CONSEQUENCES: Readonly<Record<Consequence, string>> = {
  fail: 'fails',
  new: 'if new',
  note: 'warns if new',
  late: 'warns',
  warn: 'warns',
  none: '',
}

/** The text of each page, by its path. */
export async function generatedPages(): Promise<Map<string, string>> {
  return new Map([
    ['docs/reference/flags.md', formatMarkdown(await flagsPage())],
    ['docs/reference/codes.md', formatMarkdown(codesPage())],
    ['docs/reference/verdicts.md', formatMarkdown(verdictsPage())],
    ['lyre.schema.json', `${JSON.stringify(jsonSchema(), undefined, 2)}\n`],
  ])
}

function tableOf(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const lineOf = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [lineOf(heads), `|${'---|'.repeat(heads.length)}`, ...rows.map(lineOf)].join('\n')
}

async function flagsPage(): Promise<string> {
  const io = { output: new PassThrough(), variables: {} }
  const call = { io, exitCode: 0 } as unknown as Call
  // For the completion, the command loads the flags of all subcommands.
  const program = await createProgram(['completion'], call, () => {})
  const help = program.createHelp()

  const below = (command: Command, path: string): [string, Command][] =>
    help
      .visibleCommands(command)
      .filter((inner) => inner.name() !== 'help')
      .flatMap((inner) => {
        const name = `${path} ${inner.name()}`
        return [[name, inner] as [string, Command], ...below(inner, name)]
      })
  const commands = below(program, 'lyre')

  const flagsOf = (command: Command) => command.options.filter(({ hidden }) => !hidden)
  const rowOf = (option: Option) => [
    `\`${option.flags}\``,
    help.optionDescription(option).replaceAll(/\s+/g, ' ').replaceAll(/[*_<]/g, '\\$&'),
  ]
  const keyOf = (option: Option) => rowOf(option).join()

  const [, peers] = commands.find(([name]) => name === 'lyre peers') as [string, Subcommand]
  const network = flagsOf(peers).filter(({ helpGroupHeading }) => helpGroupHeading === NETWORK)
  const isOfNetwork = (flag: Option) => network.some((other) => keyOf(other) === keyOf(flag))
  const ownFlagsOf = (command: Command) => {
    const flags = flagsOf(command).filter(({ long }) => long !== '--json')
    const lacking = network.filter(({ long }) => !flags.some((flag) => flag.long === long))
    const hasNetwork = lacking.length < network.length / 2
    return { hasNetwork, lacking, flags: flags.filter((flag) => !hasNetwork || !isOfNetwork(flag)) }
  }

  // A row that several commands have stands once, under the first of them.
  const firstWith = new Map<string, string>()
  const sections = commands.flatMap(([name, command]) => {
    if (flagsOf(command).length === 0) return []

    const { hasNetwork, lacking, flags } = ownFlagsOf(command)
    const own = flags.filter((flag) => !firstWith.has(keyOf(flag)))
    const origins = new Set(flags.flatMap((flag) => firstWith.get(keyOf(flag)) ?? []))
    const repeats = Array.from(origins, (origin) => {
      const same = flags.filter((flag) => firstWith.get(keyOf(flag)) === origin)
      const link = `[${origin.slice('lyre '.length)}](#${origin.replaceAll(' ', '-')})`
      return `${same.map(({ long }) => `\`${long}\``).join(', ')} as for ${link}`
    })
    for (const flag of own) firstWith.set(keyOf(flag), name)

    const terms = command.registeredArguments.map((one) => help.argumentTerm(one).toUpperCase())
    const sentences = [
      `\`${[name, ...terms].join(' ')}\`: ${command.description()}.`,
      ...(repeats.length === 0 ? [] : [`It takes ${repeats.join('; ')}.`]),
      ...(hasNetwork ? lacking.map(({ long }) => `It has no \`${long}\`.`) : []),
      ...(hasNetwork ? [] : ['It has no other network flags.']),
    ]
    const table = own.length === 0 ? [] : [tableOf(['Flag', 'Meaning'], own.map(rowOf))]
    return [`## ${name}`, sentences.join(' '), ...table]
  })

  const networkRows = network.map((flag) => [...rowOf(flag), `\`${peers.variableFor(flag)}\``])
  return `${[
    '# Flags',
    `[Command line](command-line.md) explains the commands, their variables and their exit codes. Each command except \`completion\` also takes \`--json\`.\n${NOTICE}`,
    '## Network flags',
    'A command has these flags unless its section says otherwise.',
    tableOf(['Flag', 'Meaning', 'Variable'], networkRows),
    ...sections,
  ].join('\n\n')}\n`
}

function verdictsPage(): string {
  const source = readFileSync(new URL('../../src/fleet/verdict/table.ts', import.meta.url), 'utf8')
  const entries = source.matchAll(/^ {2}\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n {2}'?([a-z-]+)'?: \{/gm)
  const rows = Array.from(entries, ([, comment = '', kind]) => [
    comment.replaceAll(/\n +\*?/g, '').trim(),
    ...COMMANDS.map((command) => CONSEQUENCES[consequenceOf({ kind: kind as Kind }, command)]),
  ])
  const heads = [
    'Finding',
    '`status`',
    '`deploy`',
    '`--code-only`',
    '`--back`',
    '`install`',
    'Turn',
    '`sim`',
  ]
  return `${[
    '# Verdicts',
    `\`lyre status\`, \`deploy\` and \`install\` compare the machines with the project file in the same way, and this table decides their [exit codes](project.md#the-verdict). ${NOTICE}`,
    tableOf(
      ['Cell', 'Meaning'],
      [
        ['fails', 'The command exits with 1.'],
        ['warns', 'It prints the finding, which does not change its exit code.'],
        ['if new', 'A new finding fails. One that was there before the command only warns.'],
        ['warns if new', 'A new finding warns. One that was there before is left out.'],
        ['(empty)', 'The finding is no part of the verdict.'],
      ],
    ),
    '`--code-only` and `--back` are flags of `deploy`: the first sends no settings, and the second rolls back. When a command changes machines over ssh, it checks each one before it begins the next, and *Turn* is that check. [`lyre sim`](project.md#lyre-sim) does not count the crashes and losses that it injects itself. [The verdict](project.md#the-verdict) says what a failed deploy leaves behind.',
    tableOf(heads, rows),
  ].join('\n\n')}\n`
}

function codesPage(): string {
  const source = readFileSync(new URL('../../src/node/reporting/codes.ts', import.meta.url), 'utf8')
  const parts = source.matchAll(/^ {2}\/\/ (.+)\.\n([\s\S]*?)(?=^ {2}\/\/ |^\})/gm)
  const sections = Array.from(parts, ([, title, body = '']) => {
    const entries = body.matchAll(/\/\*\*([\s\S]*?)\*\/\n([^/]+)/g)
    const rows = Array.from(entries, ([, comment = '', members = '']) =>
      rowOfCodes(comment, members),
    )
    return `## ${title}\n\n${tableOf(['Code', 'In', 'Severity', 'Meaning'], rows)}`
  })
  return `${[
    '# Codes',
    `The codes of all problems, warnings and findings. [Troubleshooting](../guide/troubleshooting.md) says how to find them. ${NOTICE}`,
    'The column *In* says where a code appears: in `lyre status` (S), as the event `warning` (W), as a finding of `lyre doctor` and `findingsOf()` (D), or as a finding about the\nmachine, which only `lyre doctor` has (M). A finding that has the severity *problem* for 15 s is also in `lyre status`. A *loss* stays for a day after the last one.',
    ...sections,
  ].join('\n\n')}\n`
}

/** Codes that follow each other without a comment share a row. */
function rowOfCodes(comment: string, members: string): string[] {
  const [meaning = '', page] = comment
    .replaceAll(/\n +\*/g, '')
    .trim()
    .split(' @see ')
  const codes = Array.from(members.matchAll(/^ {2}'?([a-z-]+)'?:/gm), ([, code]) => `\`${code}\``)
  const [, severities = ''] = /Code<[^,>]+,?([^>]*)>/.exec(members) ?? []
  const wordsOf = (union: string): string[] => union.match(/[a-z]+/g) ?? []
  const shown = [...PLACES].filter(([place]) => members.includes(`'${place}'`))
  const more = page === undefined ? '' : ` [More](${relative('docs/reference', page)})`
  return [
    codes.join(', '),
    shown.map(([, letter]) => letter).join(' '),
    wordsOf(severities).join(', '),
    meaning + more,
  ]
}
