// `lyre devices`: shows the device list. Its subcommands create the list, change a device, and
// replace owners.

import { ownCommand } from '../../../src/fleet/common/typed-commands.ts'
import { renameAdvice } from '../../../src/fleet/plan/renamed-machines.ts'
import { UsageError } from '../../../src/index.ts'
import {
  createInvitation,
  type DeviceListing,
  type ListedDevice,
  type Spread,
} from '../../../src/libraries/devices/index.ts'
import { integer, parsePath, parseText, withJson } from '../../shared/flags.ts'
import { keyFileOf } from '../../shared/key-advice.ts'
import { KEY_FLAG, withKeyFile } from '../../shared/key-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { type ProjectSettings, projectOf } from '../../shared/project.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import { perform } from '../../shared/subcommand-runner.ts'
import { tableOf } from '../../terminal/table.ts'
import {
  type DescriptionSettings,
  type ListSettings,
  withDescription,
  withDeviceKey,
  withList,
} from '../device-list/flags.ts'
import { report, visitDevices } from '../device-list/list-change.ts'
import { refuseFirstKeyUnderSudo } from '../keys/first-key.ts'
import {
  type DecisionSettings,
  reviewAfterChange,
  withDecision,
} from '../map/unauthorized-entries.ts'
import { createList, type NewListSettings } from './create-list.ts'
import { declareEnforce } from './enforce.ts'
import { declareRecover } from './recover.ts'

/** The flags of the subcommands that only write files. */
interface FileSettings {
  readonly key?: string
  readonly deviceKey?: string
  readonly json?: true
}

interface InitSettings extends FileSettings, NewListSettings, ProjectSettings {}

interface InviteSettings extends FileSettings, DescriptionSettings {
  readonly count: number
  readonly as?: string
}

interface SetSettings extends ListSettings, ProjectSettings, DescriptionSettings, DecisionSettings {
  readonly rename?: string
  readonly remove?: true
}

const STATES: Readonly<Record<keyof Spread, string>> = {
  saved: 'up to date',
  unsaved: 'cannot save the list',
  behind: 'lacks the latest list',
  absent: 'not here',
}

/** Declares the flags and the action of `lyre devices`. */
export function declare(subcommand: Subcommand): void {
  withList(subcommand).addHelpText(
    'after',
    `
Each machine has a key of its own, and owners sign a list of who may do what.
This also passes the list on, and says which devices lack it.

Examples:
  lyre devices init
  lyre allow controller call 'pump.*'
  lyre pair --as pi-1 --role controller
  lyre devices
  lyre revoke pi-1`,
  )
  subcommand.setAction(show)

  const init = subcommand
    .command('init')
    .description('begin a list, with this machine as its owner') as Subcommand
  init
    .option('--name <name>', 'name of this machine in the list (default its host name)', parseText)
    .option('--enforce', 'enforce the list at once, although there is a network key already')
  withDeviceKey(withKeyFile(withJson(init), KEY_FLAG))
  init.setAction(begin)

  const set = subcommand
    .command('set')
    .description('give a device roles or names of nodes') as Subcommand
  withDescription(set.argument('<device>', 'its name, or eight digits of its id'))
    .option('--remove', 'take these roles and names away')
    .option('--rename <name>', 'new name of the device', parseText)
  withList(withDecision(set))
  set.setAction(change)

  const invite = subcommand
    .command('invite')
    .description('write a file with which many machines pair') as Subcommand
  withDescription(invite.argument('<file>', 'the new invitation', parsePath))
    .option('--count <number>', 'how many machines it admits', integer(1, 1_000), 1)
    .option(
      '--as <name>',
      'their name, with a number if it is taken (default their host names)',
      parseText,
    )
  withDeviceKey(withKeyFile(withJson(invite), KEY_FLAG))
  invite.setAction(writeInvitation)

  declareEnforce(
    subcommand
      .command('enforce')
      .description('end the move from a shared key: refuse what no rule allows') as Subcommand,
  )
  declareRecover(
    subcommand
      .command('recover')
      .description('become an owner with the recovery key, and remove lost ones') as Subcommand,
  )
}

function show(settings: ListSettings & ProjectSettings, io: ProcessIo): Promise<number> {
  const project = projectOf(settings, io)
  return visitDevices(settings, io, async ({ list, lyre, waiting, print, printJson }) => {
    const spread = await list.spread(waiting)
    const listing = list.list()
    const keyOnly = lyre.peers().flatMap(({ name, device }) => (device === undefined ? [name] : []))
    printJson({ reply: 'devices', ...listing, ...spread, keyOnly })
    const stateOf = (name: string): string =>
      Object.entries(STATES).findLast(([key]) => spread[key as keyof Spread].includes(name))?.[1] ??
      'this machine'
    const rows = listing.devices.map(({ id, name, roles, nodes }) => [
      name,
      id.slice(0, 8),
      roles.join(', '),
      nodes.join(', '),
      stateOf(name),
    ])
    print(tableOf(['DEVICE', 'ID', 'ROLES', 'NODES', 'LIST'], rows).trimEnd())
    print(`\n${tableOf(['ROLE', 'RIGHT', 'PATTERN'], rulesOf(listing)).trimEnd()}`)
    const renames = project?.machines.flatMap(({ name }) => {
      const advice = renameAdvice(project, name, listing)
      return advice === undefined ? [] : `The list lacks a machine: ${advice}`
    })
    const notes = [...notesOf(listing, keyOnly), ...(renames ?? [])]
    if (notes.length > 0) print(`\n${notes.join('\n')}`)
    return lyre.device === undefined || spread.behind.length > 0 ? 1 : 0
  })
}

function rulesOf({ roles }: DeviceListing): string[][] {
  return roles.flatMap(({ name, rules }) =>
    rules.map(({ right, pattern }) => [name, right, right === 'join' ? '' : pattern]),
  )
}

function notesOf(listing: DeviceListing, keyOnly: readonly string[]): string[] {
  const { devices, roles, revoked, isEnforced } = listing
  const contested = [...devices, ...roles]
    .filter(({ isContested }) => isContested)
    .map(({ name }) => name)
  const twice = new Set(
    devices.map(({ name }) => name).filter((name, index, all) => all.indexOf(name) < index),
  )
  const notes = [
    twice.size > 0 &&
      `Several devices have the name ${[...twice].join(', ')}, and the table shows the worst state for all. Revoke or rename one by its id.`,
    revoked.length > 0 &&
      `Revoked: ${revoked.map(({ name }) => (devices.some((one) => one.name === name) ? `an earlier key of ${name}` : name)).join(', ')}.`,
    keyOnly.length > 0 && `Here with only the network key: ${keyOnly.join(', ')}.`,
    contested.length > 0 &&
      `Two owners changed these without knowing of each other, so only what both allowed holds: ${contested.join(', ')}. Run ${ownCommand()} devices on an owner, which merges the changes.`,
    !isEnforced &&
      `Nothing is refused yet, except revoked devices. When all machines are devices, run ${ownCommand()} devices enforce.`,
  ]
  const warnings = new Set(devices.flatMap((device) => warningsFor(listing, device)))
  return [...notes.filter((note) => note !== false), ...warnings]
}

/** Warnings about likely typos in the roles and node names of a device. */
function warningsFor(
  { devices, roles }: DeviceListing,
  own: Pick<ListedDevice, 'roles' | 'nodes'>,
): string[] {
  // Each program of a project has the role APPLICATION@PROGRAM, even if it needs no right.
  const isEmpty = (role: string): boolean =>
    role !== 'owner' &&
    !role.includes('@') &&
    !roles.some(({ name, rules }) => name === role && rules.length > 0)
  const shared = own.nodes.flatMap((node) => {
    const users = devices.filter(({ name, nodes }) => name === node || nodes.includes(node))
    const names = users.map(({ name }) => name).join(', ')
    return users.length > 1
      ? [`Each of these devices can pass for the node ${node}: ${names}.`]
      : []
  })
  return [...own.roles.filter(isEmpty).map((role) => `The role ${role} has no rules.`), ...shared]
}

function begin(settings: InitSettings, io: ProcessIo): Promise<number> {
  refuseFirstKeyUnderSudo(settings, io)
  const project = projectOf(settings, io)
  return perform(settings, io, async (hooks) => {
    const { print } = hooks
    const founded = await createList(hooks, settings, io, project)
    const lyre = ownCommand()
    print(
      project
        ? `${lyre} install adds the rules of the project, and admits its machines.`
        : `Give roles their rights with ${lyre} allow. Then admit each machine: ${lyre} pair --as NAME --role ROLE.`,
    )
    if (!founded.isEnforced) {
      print(
        `The network has a key already, so nothing is refused until you run ${lyre} devices enforce. Restart the programs of this machine.`,
      )
    }
    return 0
  })
}

function change(settings: SetSettings, io: ProcessIo, word: string): Promise<number> {
  const { role, node, rename: name, remove } = settings
  if (role === undefined && node === undefined && name === undefined) {
    throw new UsageError('say what to change, with --role, --node or --rename')
  }

  const project = projectOf(settings, io)
  return visitDevices(settings, io, async (context) => {
    const { list, waiting } = context
    const advice = project && renameAdvice(project, word, list.list())
    if (advice) throw new UsageError(`no device is called ${word}: ${advice}`)
    const before = list.device(word)

    const edit = (present: readonly string[], given: readonly string[] = []): string[] => {
      const absent = remove && given.find((one) => !present.includes(one))
      if (absent)
        throw new UsageError(
          `${before.name} does not have ${absent}: ${ownCommand()} devices shows what it has`,
        )
      return remove
        ? present.filter((one) => !given.includes(one))
        : [...new Set([...present, ...given])]
    }

    const roles = edit(
      before.roles.filter((one) => one !== 'owner'),
      role,
    )
    const nodes = edit(before.nodes, node)
    const done = `${name ?? before.name} has the roles: ${roles.join(', ') || 'none'}; and the names of nodes: ${nodes.join(', ') || 'none'}.`

    const changing = list.set(before.id, { name, roles, nodes }, waiting)
    const code = await report(context, changing, { done, reply: 'set' })
    for (const warning of warningsFor(list.list(), { roles, nodes })) context.warn(warning)

    if (!remove || role === undefined) return code
    return Math.max(code, await reviewAfterChange(context, settings, io))
  })
}

function writeInvitation(settings: InviteSettings, io: ProcessIo, file: string): Promise<number> {
  return perform(settings, io, async ({ print, printJson }) => {
    const { count, as, role: roles, node: nodes, deviceKey } = settings
    const networkKey = settings.key ?? keyFileOf(settings, io)
    await createInvitation(file, { networkKey, deviceKey, count, as, roles, nodes })
    const lyre = ownCommand()
    printJson({ reply: 'invite', file, count })
    print(
      `${file} admits ${count === 1 ? 'one machine' : `${count} machines`}. Keep it secret, and keep this copy.`,
    )
    print(`Each machine runs with its own copy: ${lyre} pair --join --invitation FILE`)
    print(`They wait until you run here: ${lyre} pair --invitation ${file}`)
    return 0
  })
}
