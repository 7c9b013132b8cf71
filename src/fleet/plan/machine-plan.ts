// Plans the installation or the removal on one machine.

import type { VersionMetadata } from '../../libraries/files/index.ts'
import { readSwitch, TEXT_OPTIONS } from '../../node/options/flag-options.ts'
import type { Settings } from '../../project/installed-settings.ts'
import { commandOf, merge } from '../../project/installed-settings.ts'
import { INSTALLATIONS, unitOf, updatesUnitOf } from '../../project/machine-paths.ts'
import { describeSettings } from '../../project/machine-settings.ts'
import type { Admission } from './admission.ts'
import { planAdmission } from './admission.ts'
import type { CodePlan } from './code-plan.ts'
import { planCode } from './code-plan.ts'
import type { Findings } from './findings.ts'
import type { Newcomer } from './fleet-check.ts'
import { checkFleet } from './fleet-check.ts'
import type { Seen, SeenMachine } from './seen.ts'
import type { Wanted, WantedMachine } from './wanted.ts'
import { planWantedSettings } from './wanted-settings.ts'

const ALLOW_VOLATILE = TEXT_OPTIONS.allowVolatile.variable
const NEW_CARD =
  'a new SD card starts without the state and data of the old one, so a map that no other machine holds is empty'

/** What happens on one machine. The dry run prints the same lines as the work. */
export interface MachinePlan {
  readonly kind: 'install'
  readonly findings: Findings
  /** The machine whose settings and state are put aside, because the SD card is its copy. */
  readonly copyOf: string | undefined
  /** Its name in the network. */
  readonly name: string
  readonly settings: Settings
  readonly warnings: readonly string[]
  readonly code: CodePlan | undefined
  readonly admission: Admission
  /** The lines that announce the switch to the new installation. */
  readonly switching: readonly string[]
  /** The deploys that its version replaces. */
  readonly replaces: readonly VersionMetadata[] | undefined
  readonly isSigned: boolean
}

export interface RemovalPlan {
  readonly kind: 'remove'
  readonly units: readonly string[]
}

/**
 * @param taken the names that other machines of this run have got.
 * @throws Error whose first line is the cause, followed by details.
 */
export function planMachine(
  wanted: Wanted,
  seen: Seen,
  one: SeenMachine,
  taken: readonly string[] = [],
): MachinePlan | RemovalPlan {
  const { app, order } = wanted
  const { findings } = one
  checkSystem(wanted, one)
  if (order.remove) return { kind: 'remove', units: findings.units.map(({ name }) => name) }

  const plan = planWantedSettings(wanted, seen, one)
  const admission = planAdmission(
    order,
    seen.membership,
    one,
    plan.settings.name ?? findings.hostName,
  )
  const settings = { ...plan.settings, name: admission.name ?? plan.settings.name }
  const { name = findings.hostName } = settings
  if (taken.includes(name)) {
    throw new Error(
      `another machine is also called ${name}: change its host name, or install it alone with --as`,
    )
  }

  const code = planCode(wanted, seen.source, one, settings)
  const warnings = [
    ...plan.warnings,
    ...(code?.warnings ?? []),
    ...withheldWarnings(wanted, settings),
    ...(order.replace && findings.units.length === 0 ? [describeNewCard(one.machine, name)] : []),
    ...groupWarnings(app, seen, one, { group: settings.group, names: new Set([...taken, name]) }),
  ]

  return {
    kind: 'install',
    findings,
    copyOf: one.copyOf,
    name,
    settings,
    warnings,
    code,
    admission,
    switching: [...plan.steps, ...describeSwitch(app, settings, findings)],
    replaces: seen.groups.get(settings.group)?.deploys,
    isSigned: seen.membership.devices !== undefined && !order.local,
  }
}

/** @throws Error if the system cannot run an installation, or would lose it. */
function checkSystem({ order, passedOn }: Wanted, { machine, findings }: SeenMachine): void {
  const { isBooted, whyVolatile, settings } = findings
  if (!isBooted && !order.local)
    throw new Error('systemd does not run there, and lyre install needs it')

  const { variables } = merge(
    machine.described ? {} : settings,
    { variables: passedOn },
    machine.stated,
  )
  const isMeant = variables.some(([name, value]) => name === ALLOW_VOLATILE && readSwitch(value))
  // Accept a volatile disk if the system is not booted, because images may be built in memory.
  if (!isBooted || whyVolatile === undefined || isMeant) return

  const advice = [
    'On Raspberry Pi OS, run sudo raspi-config nonint disable_overlayfs there, reboot, and run this command again.',
    'If the installation only has to last until the next boot, add --allow-volatile.',
  ]
  throw new Error([whyVolatile, ...advice].join('\n'))
}

function withheldWarnings({ withheld }: Wanted, { variables }: Settings): string[] {
  return withheld
    .filter(({ variable }) => !new Map(variables).has(variable))
    .map(
      ({ flag, variable }) =>
        `${flag.split(' ')[0]} applies only to this command: if the services need it too, set ${variable} ("env" in a project file, otherwise --env ${variable}=...)`,
    )
}

function describeNewCard({ described }: WantedMachine, name: string): string {
  if (described) return NEW_CARD
  return `a new SD card has none of the settings of the former ${name}: if this command lacks its --program, --env, --exclude or --data, run it again with them`
}

/** @throws Error as checkFleet(). */
function groupWarnings(
  app: string,
  { groups }: Seen,
  { machine, findings }: SeenMachine,
  { group, names }: Pick<Newcomer, 'group' | 'names'>,
): string[] {
  const { group: former } = findings.settings
  if (group === former) return []
  if (machine.described)
    return former ? [`it leaves the group ${former}: to stay, set "group" in the project file`] : []

  const joined = groups.get(group)
  const isGroupNamed = machine.stated.group !== undefined
  const leaving = `it leaves the group ${former}, and this replaces its ${app}: to run both, rename one folder and install each`
  return [
    ...(joined ? checkFleet(joined, { app, group, isGroupNamed, names }) : []),
    ...(former ? [leaving] : []),
  ]
}

function describeSwitch(app: string, settings: Settings, { node, units }: Findings): string[] {
  const { programs, variables, group } = settings
  const kept = [...programs.map((one) => unitOf(app, one)), updatesUnitOf(app)]
  const namesOf = (chosen: Findings['units']): string => chosen.map(({ name }) => name).join(', ')
  const byHand = namesOf(units.filter(({ author }) => author === 'hand'))
  const gone = namesOf(units.filter(({ name }) => !kept.includes(name)))
  return [
    node.needsCopy
      ? `copy ${node.path}, because a service cannot use it there`
      : `use ${node.path}`,
    byHand && `take over ${byHand}, and save the old files in ${INSTALLATIONS}/${app}/replaced`,
    gone && `remove ${gone}`,
    variables.length === 0 ? '' : `set ${variables.map(([name]) => name).join(', ')}`,
    ...programs.map(
      (one) =>
        `run ${one.kind === 'lyre' ? 'lyre ' : ''}${commandOf(one, settings).join(' ')} as ${unitOf(app, one)}`,
    ),
    ...describeSettings(settings),
    `fetch updates for the group ${group} with ${updatesUnitOf(app)}`,
  ].filter((line) => line !== '')
}
