// `lyre allow`: grants rights to a device role, or withdraws them.

import { existsSync } from 'node:fs'
import type { DeviceListing, Right } from '../../../src/libraries/devices/index.ts'
import { splitList } from '../../../src/node/options/flag-options.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { type ListSettings, withList } from '../device-list/flags.ts'
import { report, visitDevices } from '../device-list/list-change.ts'
import {
  type DecisionSettings,
  reviewAfterChange,
  withDecision,
} from '../map/unauthorized-entries.ts'

/** The flags of `lyre allow`. */
interface AllowSettings extends ListSettings, DecisionSettings {
  readonly remove?: true
}

const BUILT_IN = ['everyone', 'key-only', 'tab', 'bridge']

/** Declares the flags and the action of `lyre allow`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('<role>', 'a role of devices, or everyone, tab, bridge or key-only')
    .argument('<right>', 'one of the rights below, or several with commas')
    .argument('[pattern...]', 'the names for which it holds; * stands for any text')
    .option('--remove', 'take the rule back')
  withList(withDecision(subcommand)).addHelpText(
    'after',
    `
Rights, and what their patterns name:
  call             SERVICE.METHOD      serve            a service
  set              the key of a value  shout            a group
  append, keep     a feed              lead             a leader role
  share, update    an offer of files   bind, connect    a socket
  write            MAP/KEY
  join             nothing; it lets in nodes with only the network key

Only an owner can do this. Rules only allow. A new list lets everyone set, shout
and append. Put quotes around a pattern with *.

Examples:
  lyre allow reader call 'door.open'
  lyre allow controller lead,call 'pump*'
  lyre allow everyone shout '*' --remove`,
  )
  subcommand.setAction(allow)
}

function allow(
  settings: AllowSettings,
  io: ProcessIo,
  role: string,
  given: string,
  words: string[],
): Promise<number> {
  const rights = splitList(given) as Right[]
  const patterns = words.flatMap((word) => splitList(word))
  return visitDevices(settings, io, async (context) => {
    const { list, waiting, warn } = context
    const { remove } = settings
    if (patterns.length > 1 && patterns.every((pattern) => existsSync(pattern))) {
      warn('all patterns are names of files here: if you typed *, put quotes around it')
    }

    const changing = remove
      ? list.disallow(role, rights, patterns, waiting)
      : list.allow(role, rights, patterns, waiting)
    const rule = [rights.join(', '), patterns.join(', ')].join(' ').trim()
    const done = `The role ${role} ${remove ? 'has no rule any more to' : 'may'} ${rule}.`
    const code = await report(context, changing, { done, reply: 'allow' })

    const warning = remove
      ? warningForRemoval(list.list(), role, rights)
      : warningForRole(list.list(), role)
    if (warning !== undefined) warn(warning)

    if (!remove || !rights.includes('write')) return code
    return Math.max(code, await reviewAfterChange(context, settings, io))
  })
}

function warningForRole({ devices }: DeviceListing, role: string): string | undefined {
  const isUsed = BUILT_IN.includes(role) || devices.some(({ roles }) => roles.includes(role))
  if (isUsed || devices.length === 1) return undefined
  const advice = devices.some(({ name }) => name === role)
    ? `${role} is a device, and rules are for roles. `
    : ''
  return `no device has the role ${role} yet. ${advice}Give it with lyre devices set DEVICE --role ${role}`
}

function warningForRemoval(
  { roles }: DeviceListing,
  role: string,
  rights: readonly string[],
): string | undefined {
  const rules = roles.find(({ name }) => name === 'everyone')?.rules ?? []
  const wide = rules.find(({ right, pattern }) => rights.includes(right) && pattern === '*')
  return wide && `${role} may still ${wide.right} everything, because the role everyone may`
}
