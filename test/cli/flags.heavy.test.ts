/** The flags of all subcommands read their values and their variables alike. */

import type { Option } from 'commander'
import t from 'tap'
import { createProgram } from '../../cli/program.ts'
import type { Subcommand } from '../../cli/shared/subcommand.ts'

interface Flag {
  /** The words of its subcommand, such as `feed read`. */
  readonly path: readonly string[]
  readonly option: Option
  readonly variable: string
  readonly repeats: boolean
}

/** Pairs of values. One of them suits each flag that repeats. */
const PAIRS = [
  ['CAP_NET_RAW', 'CAP_SYS_TIME'],
  ['a:1', 'b:2'],
  ['a=1', 'b=2'],
  ['exit', 'text'],
  ['a/1', 'b/2'],
] as const
/** One of them suits each flag that takes a value. */
const VALUES =
  '2 2048 2s 1..2 a=1 exit info n book wire refuse all show CAP_NET_RAW 8m 1G day a.csv'.split(' ')
/** These take a list also on the command line. */
const LISTS = [
  '--optional',
  '--allow-absent',
  '--role',
  '--node',
  '--without',
  '--drop',
  '--keep',
  '--expect',
  '--confirm',
  '--voters',
  '--capability',
  '--replace-secret',
  '--keep-secret',
  '--renamed',
  '--new-program',
]

async function subcommandAt(path: readonly string[], variables = {}): Promise<Subcommand> {
  const call = { io: { variables }, exitCode: 0 }
  // Only `lyre completion` declares all subcommands.
  const program = await createProgram([path[0] ?? 'completion'], call, () => {})
  return path.reduce(
    (subcommand, name) => subcommand.commands.find((one) => one.name() === name),
    program,
  )
}

function flagsBelow(parent: Subcommand, above: readonly string[]): Flag[] {
  return parent.commands.flatMap((subcommand: Subcommand) => {
    const path = [...above, subcommand.name()]
    const flags = subcommand.options.map((option) => ({
      path,
      option,
      variable: subcommand.variableFor(option),
      repeats: subcommand.isList(option),
    }))
    return [...flags, ...flagsBelow(subcommand, path)]
  })
}

const FLAGS = [
  ...new Map(flagsBelow(await subcommandAt([]), []).map((flag) => [flag.variable, flag])).values(),
]

/** The value of a flag that is given once with each of these texts. Undefined if it refuses one. */
async function typed({ path, option }: Flag, ...texts: readonly string[]): Promise<unknown> {
  const subcommand = await subcommandAt(path)
  try {
    subcommand.parseOptions(texts.flatMap((text) => [option.long, text]))
    return subcommand.getOptionValue(option.attributeName())
  } catch {
    return undefined
  }
}

/** The value of a flag whose variable has this text. */
async function set({ path, option, variable }: Flag, text: string): Promise<unknown> {
  const subcommand = await subcommandAt(path, { [variable]: text })
  subcommand.complete()
  return subcommand.getOptionValue(option.attributeName())
}

function flagOf(variable: string): Flag {
  return FLAGS.find((flag) => flag.variable === variable)
}

t.test('the variable of each flag that repeats is a list', async (t) => {
  for (const flag of FLAGS.filter(({ option }) => option.required)) {
    let repeats = false
    for (const [one, other] of PAIRS) {
      const both = await typed(flag, one, other)
      if (both === undefined || JSON.stringify(both) === JSON.stringify(await typed(flag, other)))
        continue
      repeats = true
      t.same(await set(flag, `${one}, ${other}\r`), both, flag.variable)
      break
    }
    if (repeats || flag.repeats) t.equal(flag.repeats, repeats, `${flag.variable} says so`)
  }
})

t.test('a flag that takes one value for each use is not split', async (t) => {
  for (const flag of FLAGS.filter(({ repeats }) => repeats)) {
    const text = flag.option.long === '--capability' ? 'CAP_NET_RAW, CAP_SYS_TIME' : 'a=1, b=2'
    const { length = 1 } = (await typed(flag, text)) ?? {}
    // In `lyre log`, --node is another name of --peer.
    const isList = LISTS.includes(flag.option.long) && flag.variable !== 'LYRE_LOG_NODE'
    t.equal(length, isList ? 2 : 1, flag.variable)
  }
  t.same(await set(flagOf('LYRE_SEND_GROUP'), 'a, b'), ['a, b'])
})

t.test('a flag that takes a list reads it as its variable does', async (t) => {
  for (const [variable, values] of [
    ['LYRE_SHARE_EXPECT', ['1', '2']],
    ['LYRE_LEADER_VOTERS', ['1', '2']],
    ['LYRE_BENCH_SIZE', [1, 2]],
  ] as const) {
    t.strictSame(await typed(flagOf(variable), '1 , 2\r'), values, variable)
    t.strictSame(await set(flagOf(variable), '1 , 2\r'), values, variable)
  }
})

t.test('a backslash keeps a comma in a value of a list', async (t) => {
  t.same(await set(flagOf('LYRE_SHARE_EXCLUDE'), '*\\,v,\\#*'), ['*,v', '\\#*'])
})

t.test('a variable may have a comma too many, unless a machine would be missing', async (t) => {
  t.same(await set(flagOf('LYRE_GROUP'), ',A,,B, '), ['A', 'B'])
  await t.rejects(set(flagOf('LYRE_INTERFACE'), ','), /LYRE_INTERFACE .* at least one value/)
  await t.rejects(set(flagOf('LYRE_SHARE_EXPECT'), 'a,'), /LYRE_SHARE_EXPECT/)
  await t.rejects(set(flagOf('LYRE_LEADER_VOTERS'), 'a,,c'), /LYRE_LEADER_VOTERS/)
})

t.test('a carriage return at the end of a value or a variable is left out', async (t) => {
  // Their values depend on the clock.
  const times = ['LYRE_LOG_SINCE', 'LYRE_LOG_UNTIL', 'LYRE_EXPORT_SINCE', 'LYRE_EXPORT_UNTIL']
  for (const flag of FLAGS.filter(({ variable }) => !times.includes(variable))) {
    if (flag.option.isBoolean()) {
      t.equal(await set(flag, '1\r'), true, flag.variable)
      continue
    }
    const values = await Promise.all(VALUES.map((text) => typed(flag, text)))
    const index = values.findIndex((value) => value !== undefined)
    const text = `${VALUES[index]}\r`
    t.strictSame(
      [await typed(flag, text), await set(flag, text), await set(flag, '\r')],
      [values[index], values[index], flag.option.defaultValue],
      flag.variable,
    )
  }
})

t.test('a variable that is 0 turns no switch on', async (t) => {
  for (const flag of FLAGS.filter(({ option }) => !option.required)) {
    t.notOk(await set(flag, '0'), flag.variable)
  }
  t.equal(await set(flagOf('LYRE_IPV6'), 'false'), false, 'the default would use IPv6')
  t.equal(await set(flagOf('LYRE_SIM_TRACE'), '1'), true, 'it is not the name of a file')
})

t.test(
  'no flag drops a peer or a group, but a later setting replaces an earlier one',
  async (t) => {
    for (const path of ['send', 'set', 'peers', 'share', 'fetch', 'call', 'pair', 'feed append']) {
      const { options } = await subcommandAt(path.split(' '))
      for (const option of options.filter(({ flags }) => /<(peer|group)>/.test(flags))) {
        const flag = { path: path.split(' '), option }
        t.notSame(await typed(flag, 'a', 'b'), await typed(flag, 'b'), `${path} ${option.long}`)
        t.ok(await typed(flag, 'a', 'a'))
      }
    }
    t.equal(await typed(flagOf('LYRE_NAME'), 'a', 'b'), 'b')
  },
)

t.test('quotes around a variable are left out, except for secrets and commands', async (t) => {
  for (const text of ['".env, *.log" ', `'.env', "*.log"`]) {
    t.same(await set(flagOf('LYRE_SHARE_EXCLUDE'), text), ['.env', '*.log'])
  }
  for (const variable of ['LYRE_MQTT_PASSWORD', 'LYRE_FETCH_THEN']) {
    t.equal(await set(flagOf(variable), '"a b" '), '"a b" ', variable)
  }
})

t.test('no flag takes another flag of its subcommand as its value, except after =', async (t) => {
  for (const flag of FLAGS.filter(({ option }) => option.required)) {
    const { long } = flag.option
    const subcommand = await subcommandAt(flag.path)
    const error = new RegExp(`${long} has no value`)
    for (const next of [long, `${long}=2`, '--help', '--']) {
      t.throws(() => subcommand.parseOptions([long, next]), error, `${flag.variable} ${next}`)
    }
  }
  const subcommand = await subcommandAt(['set'])
  subcommand.parseOptions(['--name=--json', '--state', '--other', '--', '--name', '--json'])
  t.strictSame(subcommand.opts(), { ...subcommand.opts(), name: '--json', state: '--other' })
})

t.test('a time of zero to keep entries is refused with the name of its variable', async (t) => {
  await t.rejects(set(flagOf('LYRE_FEED_KEEP'), '0s'), /LYRE_FEED_KEEP .* at least 1ms/)
})
