/**
 * The pages that are generated from the code. `npm run tables` writes them, and a
 * test keeps them current.
 */

import { readFileSync } from 'node:fs'
import { dirname, relative } from 'node:path/posix'
import { PassThrough } from 'node:stream'
import type { Command, Option } from 'commander'
import { createProgram } from '../../cli/program.ts'
import type { Call, Subcommand } from '../../cli/shared/subcommand.ts'
import type { Kind } from '../../src/fleet/verdict/findings.ts'
import {
  COMMANDS,
  type Consequence,
  consequenceOf,
  type Command as VerdictCommand,
} from '../../src/fleet/verdict/table.ts'
import { jsonSchema } from '../../src/project/format.ts'
import { formatMarkdown } from './markdown.ts'

const NOTICE = 'This page is generated from the code by `npm run tables`.'
const NETWORK = 'Network:'
const COMMAND_FLAGS_PAGE = 'cli/flags.md'
const DOCTOR_PAGE = 'src/node/diagnostics/findings.md'
const VERDICT_TABLES_PAGE = 'src/fleet/verdict/findings.md'
const PLACES = new Map([
  ['status', 'S'],
  ['event', 'W'],
  ['doctor', 'D'],
  ['machine', 'M'],
])

const COMMAND_NAMES: Readonly<Record<VerdictCommand, string>> = {
  status: '`status`',
  deploy: '`deploy`',
  codeOnly: '`--code-only`',
  back: '`--back`',
  install: '`install`',
  turn: 'SSH check',
  sim: '`sim`',
}

/** The first finding of each section of the page about verdicts, and its title. */
const VERDICT_SECTIONS = new Map<string, string>([
  ['machine-absent', 'Missing machines and nodes'],
  ['settings-differ', 'Settings, rights and code'],
  ['crashed', 'Crashes and problems'],
  ['secret-unsent', 'Secrets'],
])

const VERDICTS_INTRODUCTION = `# Verdicts

\`lyre status\`, \`lyre deploy\` and \`lyre install\` compare your machines with the
[project file](project.md). Each thing that is wrong, or that could not be checked, is a *finding*.
The *verdict* is the result: a finding either fails the command, which then exits with 1, or causes
a warning, which does not change the exit code.

## What each command checks

**\`lyre status\` checks whether the site is healthy now.** It fails if a machine is missing, has
different code or settings, or reports a [problem](codes.md), however long that has been so.

**\`lyre deploy\` and \`lyre install\` check whether your change broke something.** They look at the
machines before and after the change. A program's problem fails the command only if it is new, so a
sensor that died yesterday does not block the deploy that handles it. A deploy can therefore succeed
while \`lyre status\` still fails. [The verdict](project.md#the-verdict) has an example, and explains
what a failed deploy leaves behind.

Two flags make a deploy less strict. \`--code-only\` sends no settings, so different settings, rights
and secrets only cause warnings. \`--back\` is a rollback for emergencies, so it does not wait for
programs to recover.

A command that changes machines over SSH also checks each machine before it begins the next one, so
that a fault does not spread. The tables call this the *SSH check*.

**[\`lyre sim\`](project.md#lyre-sim) checks the simulated machines of a project.** It does not count
the crashes and losses that it injects itself.

## Look up a finding

[The table of findings](../../${VERDICT_TABLES_PAGE}) shows which commands each finding fails.
${NOTICE}`

const VERDICT_TABLES_INTRODUCTION = `# The findings of a verdict

These tables show which commands a finding [fails](../../../docs/reference/verdicts.md). Under
*Fails if new*, a finding that existed before the command only causes a warning. A command that is
not in a row ignores that finding. ${NOTICE}`

/** The text of each page, by its path. */
export async function generatedPages(): Promise<Map<string, string>> {
  const flags = await flagsPages()
  return new Map([
    ['docs/reference/flags.md', formatMarkdown(flags.shared)],
    [COMMAND_FLAGS_PAGE, formatMarkdown(flags.byCommand)],
    ['docs/reference/codes.md', formatMarkdown(codesPage())],
    ['docs/reference/verdicts.md', formatMarkdown(`${VERDICTS_INTRODUCTION}\n`)],
    [VERDICT_TABLES_PAGE, formatMarkdown(verdictTablesPage())],
    [DOCTOR_PAGE, formatMarkdown(doctorPage())],
    ['lyre.schema.json', `${JSON.stringify(jsonSchema(), undefined, 2)}\n`],
  ])
}

function tableOf(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const lineOf = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [lineOf(heads), `|${'---|'.repeat(heads.length)}`, ...rows.map(lineOf)].join('\n')
}

async function flagsPages(): Promise<{ shared: string; byCommand: string }> {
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
  const shared = [
    '# Flags',
    `This page lists the flags that most commands share. \`lyre COMMAND --help\` explains the others, and so does [the list of all commands](../../${COMMAND_FLAGS_PAGE}). [Command line](command-line.md) explains the commands, their variables and their exit codes. Each command except \`completion\` also takes \`--json\`.\n${NOTICE}`,
    '## Network flags',
    'A command has these flags unless its help says otherwise.',
    tableOf(['Flag', 'Meaning', 'Variable'], networkRows),
  ]
  const byCommand = [
    '# The flags of each command',
    `These are the texts of \`--help\`. A command also has [the network flags](../docs/reference/flags.md#network-flags), unless its section says otherwise.\n${NOTICE}`,
    ...sections,
  ]
  return { shared: `${shared.join('\n\n')}\n`, byCommand: `${byCommand.join('\n\n')}\n` }
}

function verdictTablesPage(): string {
  const source = readFileSync(new URL('../../src/fleet/verdict/table.ts', import.meta.url), 'utf8')
  const entries = source.matchAll(/^ {2}\/\*\*((?:(?!\*\/)[\s\S])*)\*\/\n {2}'?([a-z-]+)'?: \{/gm)

  const sections: { title: string; rows: string[][] }[] = []
  for (const [, comment = '', kind = ''] of entries) {
    const title = VERDICT_SECTIONS.get(kind)
    if (title !== undefined) sections.push({ title, rows: [] })
    sections.at(-1)?.rows.push(rowOfFinding(comment, kind as Kind))
  }

  const heads = ['Finding', 'Fails', 'Fails if new', 'Warns']
  const texts = sections.map(({ title, rows }) => `## ${title}\n\n${tableOf(heads, rows)}`)
  return `${[VERDICT_TABLES_INTRODUCTION, ...texts].join('\n\n')}\n`
}

function rowOfFinding(comment: string, kind: Kind): string[] {
  const namesWith = (...wanted: Consequence[]): string[] =>
    COMMANDS.filter((command) => wanted.includes(consequenceOf({ kind }, command))).map(
      (command) => COMMAND_NAMES[command],
    )
  const warnsIfNew = namesWith('note').map((name) => `${name} (if new)`)
  const cells = [namesWith('fail'), namesWith('new'), [...namesWith('warn', 'late'), ...warnsIfNew]]
  // The links in the comments lead to pages of the reference.
  const meaning = comment.replaceAll(/\n +\*?/g, '').replaceAll('](', '](../../../docs/reference/')
  return [meaning.trim(), ...cells.map((names) => names.join(', '))]
}

function codesPage(): string {
  return `${[
    '# Codes',
    `The codes of all problems and warnings. [Troubleshooting](../guide/troubleshooting.md) says how to find them. \`lyre doctor\` has [further findings](../../${DOCTOR_PAGE}), and explains each one that it prints. ${NOTICE}`,
    'The column *In* says where a code appears: in `lyre status` (S), as the event `warning` (W), as a finding of `lyre doctor` and `findingsOf()` (D), or as a finding about the\nmachine, which only `lyre doctor` has (M). A finding that has the severity *problem* for 15 s is also in `lyre status`. A *loss* stays for a day after the last one.',
    ...sectionsOfCodes('docs/reference', (members) => !isOnlyOfDoctor(members)),
  ].join('\n\n')}\n`
}

function doctorPage(): string {
  return `${[
    '# The findings of the doctor',
    `\`lyre doctor\` has these findings besides [the problems and warnings](../../../docs/reference/codes.md). \`findingsOf()\` also returns those with a D, but not those about the machine (M). ${NOTICE}`,
    ...sectionsOfCodes(dirname(DOCTOR_PAGE), isOnlyOfDoctor),
  ].join('\n\n')}\n`
}

/** The tables of the codes whose declarations `isWanted` accepts, for a page in `folder`. */
function sectionsOfCodes(folder: string, isWanted: (members: string) => boolean): string[] {
  const source = readFileSync(new URL('../../src/node/warnings/codes.ts', import.meta.url), 'utf8')
  const parts = source.matchAll(/^ {2}\/\/ (.+)\.\n([\s\S]*?)(?=^ {2}\/\/ |^\})/gm)
  return Array.from(parts).flatMap(([, title, body = '']) => {
    const rows = Array.from(body.matchAll(/\/\*\*([\s\S]*?)\*\/\n([^/]+)/g))
      .filter(([, , members = '']) => isWanted(members))
      .map(([, comment = '', members = '']) => rowOfCodes(comment, members, folder))
    const table = tableOf(['Code', 'In', 'Severity', 'Meaning'], rows)
    return rows.length === 0 ? [] : [`## ${title}\n\n${table}`]
  })
}

/** Whether only `lyre doctor` and `findingsOf()` report the codes of these declarations. */
function isOnlyOfDoctor(members: string): boolean {
  return !/'(status|event)'/.test(members)
}

/** Codes that follow each other without a comment share a row. */
function rowOfCodes(comment: string, members: string, folder: string): string[] {
  const [meaning = '', page] = comment
    .replaceAll(/\n +\*/g, '')
    .trim()
    .split(' @see ')
  const codes = Array.from(members.matchAll(/^ {2}'?([a-z-]+)'?:/gm), ([, code]) => `\`${code}\``)
  const [, severities = ''] = /Code<[^,>]+,?([^>]*)>/.exec(members) ?? []
  const wordsOf = (union: string): string[] => union.match(/[a-z]+/g) ?? []
  const shown = [...PLACES].filter(([place]) => members.includes(`'${place}'`))
  const more = page === undefined ? '' : ` [More](${relative(folder, page)})`
  return [
    codes.join(', '),
    shown.map(([, letter]) => letter).join(' '),
    wordsOf(severities).join(', '),
    meaning + more,
  ]
}
