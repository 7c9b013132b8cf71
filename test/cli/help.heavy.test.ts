/** The help and the reference say what the subcommands do. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { parseDuration } from '../../cli/shared/flags.ts'
import { defaultName } from '../../cli/shared/user-identity.ts'
import { Simulation } from '../../sim/index.ts'
import { lyre } from '../support/command.ts'

const PAGE = readFileSync(new URL('../../docs/reference/command-line.md', import.meta.url), 'utf8')

/** The help of each subcommand below this one, such as `feed` and `feed read`, in their order. */
async function helpsBelow(path: readonly string[] = []): Promise<[string, string][]> {
  const { text } = await lyre([...path, '--help'])
  const helps: [string, string][] = path.length === 0 ? [] : [[path.join(' '), text]]
  const [, list = ''] =
    (path.length === 0 ? /(.*)Examples:/s : /Commands:\n(.*?)\n\n/s).exec(text) ?? []
  for (const [, subcommand = ''] of list.matchAll(/^ {2}(?!help)([a-z]+)/gm)) {
    helps.push(...(await helpsBelow([...path, subcommand])))
  }
  return helps
}

const HELPS = new Map(await helpsBelow())

function flagsOf(help: string): string[] {
  return help.match(/(?<=^ {2})--[\w-]+/gm) ?? []
}

/** The default that the help of a subcommand gives for a flag. */
function defaultOf(subcommand: string, flag: string): string {
  const [entry = ''] =
    new RegExp(`^  ${flag} .*(\n {3}.*)*`, 'm').exec(HELPS.get(subcommand) ?? '') ?? []
  return /\(default (.*?)\)/.exec(entry.replaceAll(/\s+/g, ' '))?.[1] ?? ''
}

/** The rows of the first table below a heading of the reference. */
function rowsBelow(heading: string): string[][] {
  const [table = ''] = /(^\|.*\n)+/m.exec(PAGE.slice(PAGE.indexOf(`# ${heading}\n`))) ?? []
  return table
    .trim()
    .split('\n')
    .slice(2)
    .map((row) => row.split('|').slice(1, -1))
}

function codeIn(cell = ''): string[] {
  return [...cell.matchAll(/`([^`]+)`/g)].map(([, code = '']) => code)
}

t.test('each help fits in 80 columns', async (t) => {
  t.ok(HELPS.has('feed read'))
  for (const [subcommand, help] of HELPS) t.notMatch(help, /.{81}/, subcommand)
})

t.test('the default name is the one that peers see', async (t) => {
  for (const [subcommand, ...args] of [
    ['peers'],
    ['send', '--peer', 'ada', 'hi'],
    ['values'],
    ['services'],
    ['call', 'a.b'],
    ['feed append', 'f', '1', '--memory'],
    ['feed read', 'f', '--memory', '--idle', '1s'],
    ['feed status'],
    ['fetch', '--group', 'G', '--list'],
    ['leader list'],
    ['bench'],
    ['pipe'],
    ['set', '', '1'],
  ] as const) {
    await using simulation = new Simulation({ seed: 1 })
    let actual = ''
    const create = simulation.createLyre.bind(simulation)
    simulation.createLyre = (options) => {
      actual = options?.name ?? 'the first digits of its uuid'
      return create(options)
    }

    await lyre([...subcommand.split(' '), ...args], { simulation })
    t.equal(defaultOf(subcommand, '--name').replace('user@host', defaultName()), actual, subcommand)
  }
})

t.test('a subcommand looks for as long as its help says, also with --scan', async (t) => {
  for (const [subcommand, ...args] of [
    ['send', '--peer', 'ada', 'hi'],
    ['feed append', 'f', '1', '--memory'],
    ['fetch', '--group', 'G', '--list'],
    ['bench'],
  ] as const) {
    const [, usual = '', scan = ''] =
      /^(\w+);.* (\w+) with --scan/.exec(defaultOf(subcommand, '--wait')) ?? []
    for (const [told, ...flags] of [[usual], [scan, '--scan']] as const) {
      await using simulation = new Simulation({ seed: 1 })
      simulation.createSubnet('lan', { bits: 24 })
      const beganAt = simulation.now
      await lyre([...subcommand.split(' '), ...args, ...flags], { simulation })
      const seconds = Math.round((simulation.now - beganAt) / 1_000)
      t.equal(seconds * 1_000, parseDuration(told), [subcommand, ...flags].join(' '))
    }
  }
})

t.test('a list without peers listens for one round of discovery, or for --wait', async (t) => {
  for (const subcommand of [
    'peers',
    'values',
    'services',
    'feed status',
    'leader list',
    'map list',
  ]) {
    t.match(HELPS.get(subcommand), 'look for at least this long')
    for (const [seconds, ...flags] of [[2], [2, '--wait', '2s'], [15, '--scan']] as const) {
      await using simulation = new Simulation({ seed: 1 })
      simulation.createSubnet('lan', { bits: 24 })
      await lyre([...subcommand.split(' '), ...flags], { simulation })
      t.equal(Math.round(simulation.now / 1_000), seconds, [subcommand, ...flags].join(' '))
    }
  }
})

t.test('the reference has the subcommands in the order of the help', async (t) => {
  t.same(
    rowsBelow('Commands').flatMap((cells) => codeIn(cells[1])),
    [...HELPS.keys()].filter((subcommand) => !subcommand.includes(' ')),
  )
})

t.test('each command in the reference and in the help has flags that exist', async (t) => {
  const blocks = [...PAGE.matchAll(/```sh\n(.*?)```/gs)].map(([, block = '']) => block)
  const { text: top } = await lyre(['--help'])
  const examples = [top, ...HELPS.values()].map(
    (help) => /Examples:\n((?: .*\n?)*)/.exec(help)?.[1],
  )
  for (const [line, first = '', second = ''] of [...blocks, ...examples]
    .join('\n')
    .matchAll(/\blyre (\w+) ?(\w*)[^|#\n]*/g)) {
    const help =
      HELPS.get(`${first} ${second.replace('show', first === 'log' ? 'query' : 'show')}`) ??
      HELPS.get(first)
    const unknown = (line.match(/(?<= )--[\w-]+/g) ?? []).filter(
      (flag) => !flagsOf(help ?? '').includes(flag),
    )
    t.ok(help !== undefined && unknown.length === 0, line)
  }
})
