// Combines the stated settings with those that a machine has saved.

import type { Changes, Program, Settings } from '../../project/installed-settings.ts'
import { commandOf, merge } from '../../project/installed-settings.ts'
import { stateFolderOf, unitOf } from '../../project/machine-paths.ts'
import { checkOtherApps } from './other-apps.ts'
import { inheritSettings, refuseSecondCopy, secondCopyWarnings } from './project-check.ts'
import { applyRenames } from './renames.ts'
import type { Seen, SeenMachine } from './seen.ts'
import type { SettingsPlan } from './settings-plan.ts'
import { planSettings } from './settings-plan.ts'
import type { Wanted } from './wanted.ts'
import { replacedOn } from './wanted.ts'

/** @throws Error if the machine would lose something. */
export function planWantedSettings(wanted: Wanted, seen: Seen, one: SeenMachine): SettingsPlan {
  const { app, order, passedOn } = wanted
  const {
    machine: { described, stated },
    findings,
    paths,
  } = one
  const warnings: string[] = []
  const warn = (line: string): void => void warnings.push(line)
  const application = { ...wanted, packageName: seen.source.packageName, described, warn }

  const saved = inheritSettings(application, findings)
  if (described) refuseSecondCopy(application, findings.packagesByApp)
  const programs =
    saved.programs && applyRenames(saved.programs, stated.programs ?? [], order.renamed ?? [])
  const plan = described
    ? planSettings(
        described,
        { ...saved, programs },
        {
          local: seen.source.secrets,
          replaced: replacedOn(one.machine.name, order),
          fleet: seen.secrets.settings,
          unread: seen.secrets.unread,
          stale: seen.secrets.stale,
          isReplaced: order.replace,
          passedOn,
        },
      )
    : addFlags(wanted, seen.source.main, saved, stated)
  if (paths instanceof Error) throw paths

  const secretIds = seen.secrets.ids.of(plan.settings.secrets)
  const settings = { ...plan.settings, exclude: paths.exclude, secretIds }
  const { name = findings.hostName } = saved
  warnings.push(...paths.warnings, ...secondCopyWarnings(application, findings.packagesByApp))
  if (described) warnings.push(...checkOtherApps(app, settings, findings.nodesByApp))
  if (described && findings.units.length > 0 && name !== settings.name)
    warn(`it was called ${name}, and becomes ${settings.name}`)
  warnings.push(...plan.warnings)
  if (!described) warnings.push(...stateWarnings(app, findings.settings, settings))
  return { settings, steps: plan.steps, warnings }
}

function addFlags(
  { order, passedOn }: Wanted,
  main: readonly string[],
  saved: Changes,
  stated: Changes,
): SettingsPlan {
  if (order.replaceSecret)
    throw new Error('--replace-secret needs a project file: with --app, use --env')
  const [secret] = stated.variables?.find(([name]) => new Map(saved.secrets).has(name)) ?? []
  if (secret)
    throw new Error(
      `${secret} is a secret there: in the project, run lyre install --replace-secret ${secret}`,
    )

  const defaultMain = stated.main && (main[0] ?? '')
  const settings = merge({ main }, saved, { variables: passedOn }, stated, { defaultMain })
  return { settings, steps: [], warnings: removalWarnings(saved, settings) }
}

/** Operators expect --program to add one, as --env does. */
function removalWarnings({ programs = [] }: Changes, settings: Settings): string[] {
  const removed = programs
    .map(({ name }) => name)
    .filter((name) => name !== '' && !settings.programs.some((one) => one.name === name))
  if (removed.length === 0) return []
  return [
    `this removes ${removed.join(', ')}, because --program replaces the whole list. Their state stays: to keep them, run this again and name all programs`,
  ]
}

/** Names the files that get another state folder, because their program has a new name. */
function stateWarnings(app: string, saved: Changes, settings: Settings): string[] {
  const former = merge(saved)
  const onlyIn = (one: Settings, other: Settings): Program[] =>
    one.programs.filter(({ name }) => !other.programs.some((program) => program.name === name))
  return onlyIn(settings, former).flatMap((added) => {
    const [file] = commandOf(added, settings)
    const old = onlyIn(former, settings).find((one) => commandOf(one, former)[0] === file)
    if (old === undefined) return []
    return `${file} gets the state folder ${stateFolderOf(app, added)}, and its earlier state stays in ${stateFolderOf(app, old)}: if it needs that, stop ${unitOf(app, added)} and move the files`
  })
}
