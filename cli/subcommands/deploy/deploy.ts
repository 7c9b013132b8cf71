// `lyre deploy`: brings one version of a folder to the machines of a group, in stages.

import { basename } from 'node:path'
import { sanitize } from '../../../src/base/wording.ts'
import { checkPackages } from '../../../src/fleet/common/stale-packages.ts'
import { commandFor, ownCommand, typedWord } from '../../../src/fleet/common/typed-commands.ts'
import { describeReported, warnOfStatus } from '../../../src/fleet/deploy/deploy-verdict.ts'
import { warnOfEarlierUpdaters } from '../../../src/fleet/deploy/earlier-updaters.ts'
import { SettingsError } from '../../../src/fleet/deploy/project-deploy.ts'
import { refuseOtherPackage } from '../../../src/fleet/laptop/installed-project.ts'
import { checkAnswers } from '../../../src/fleet/laptop/questions.ts'
import { mainWarnings } from '../../../src/fleet/plan/project-check.ts'
import { TimeoutError, UsageError } from '../../../src/index.ts'
import {
  type DeployOptions,
  deploy,
  deployBack,
  type Rollout,
  RolloutError,
} from '../../../src/libraries/files/index.ts'
import { filesOnLoopback, findMain, guessPrograms } from '../../../src/project/app-programs.ts'
import type { Project } from '../../../src/project/model.ts'
import { DEFAULT_GROUP } from '../../../src/project/setting-parsers.ts'
import { PUBLISHER_HEADERS } from '../../../src/visitors/visitor-headers.ts'
import {
  integer,
  listed,
  parseText,
  parseTimeoutMs,
  USER_NAME,
  withJson,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import { hintsOfSearch } from '../../shared/peer-flags.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { projectOf } from '../../shared/project.ts'
import { buildForMachines } from '../../shared/project-build.ts'
import { commaSeparated, type Subcommand } from '../../shared/subcommand.ts'
import { type Visit, visit } from '../../shared/subcommand-runner.ts'
import { defaultName } from '../../shared/user-identity.ts'
import { describeMissingKey } from '../devices/joining.ts'
import { YES_HELP } from '../devices/project-rules.ts'
import { showReading } from '../files/read-progress.ts'
import { answerFlagsOf, withAnswerFlags } from '../install/flags.ts'
import type { ProjectFlags } from './project-deploy.ts'
import { createProjectDeploy } from './project-deploy.ts'
import { describeFailure, describeSplit } from './rollout-failure.ts'
import { RolloutReport } from './rollout-report.ts'

const BATCH_MAX = 64
/** If no machine has appeared after this time, the command prints what it is waiting for. */
const SILENCE_MS = 5_000

/** The flags of `lyre deploy`. */
interface DeploySettings extends ProjectFlags {
  /** The name of the offer. */
  readonly as?: string
  readonly allowSecrets?: true
  readonly notData?: readonly string[]
  /**
   * Whether to send the application's packages too. If undefined, they are sent when a machine asks
   * for them.
   */
  readonly packages?: boolean
  readonly batch?: number
}

/** What to deploy, and to which machines. */
interface Source {
  readonly folder: string | undefined
  readonly group: string
  readonly project?: Project
  /** Warnings of what the project has only on this computer. */
  readonly leftBehind?: readonly string[]
}

/** Declares the flags and the action of `lyre deploy`. */
export function declare(subcommand: Subcommand): void {
  subcommand
    .argument('[folder...]', 'the folder of the application (default: from lyre.jsonc)')
    .option('--group <group>', 'the group of the machines', (group: string) => [parseText(group)])
    .option('--data <path>', 'a file or folder in it that all versions share', listed)
    .option('--not-data <path>', 'one that an earlier --data has named by mistake', listed)
    .option('--exclude <pattern>', 'leave out what matches, as in .gitignore', listed)
    .option('--allow-secrets', 'in an open network, also send .env, .git, .npmrc and private keys')
    .option('--packages', 'also send its packages (default: if a machine asks for them)')
    .option('--without-packages', 'send only the folder')
    .option('--without-node', 'accept a program that no longer keeps a node')
    .option('--replace', 'accept a package.json with another name than on the machines')
    .option('--apply', 'apply settings of the project file over ssh without asking')
    .option('--code-only', 'send the code, although settings or secrets differ')
    .option('--yes', YES_HELP)
    .option('--expect <peers>', 'machines that have to get it: pi1,pi2', commaSeparated(parseText))
    .option(
      '--probation <duration>',
      'how long --check of each machine has to succeed (default 30s)',
      parseTimeoutMs,
    )
    .option('--batch <n>', 'machines at once, after the first (default 5)', integer(1, BATCH_MAX))
    .option('--back', 'publish the previous version again; the machines have its files')
    .option('--as <name>', 'the name of the application (default: that of the folder)', parseText)
    .option(
      '--wait <duration>',
      'give up after this time without progress (default 10m)',
      parseTimeoutMs,
    )

  withAnswerFlags(subcommand)
  withNetwork(withJson(withName(subcommand, USER_NAME))).addHelpText(
    'after',
    `
Without a folder, it builds the project of lyre.jsonc, and sends its code. If
settings or secrets differ too, it offers to apply them over ssh.
The machines run lyre fetch --watch with --then and --check, or with --atomic.
One machine tries the version first. A failure stops the rollout.

Examples:
  lyre deploy
  lyre deploy --apply --yes
  lyre deploy --back
  lyre deploy shop --group FLEET --data shop.db --exclude .git
  lyre deploy shop --group FLEET --expect pi1,pi2,pi3 --probation 2m
  lyre deploy --back --group FLEET

Exit codes: 0: done; 1: a machine failed or is missing; 2: wrong usage,
or a question that was declined or needs a flag.`,
  )
  subcommand.setAction(run)
}

async function run(
  settings: DeploySettings,
  io: ProcessIo,
  [folder, ...more]: readonly string[],
): Promise<number> {
  const { group: [group] = [], back } = settings
  checkFileFlags(settings)
  // A rollback is complete without a folder, so its --group says that the file is not meant.
  const isComplete = folder !== undefined || (back && group !== undefined)
  const project = isComplete ? undefined : projectOf(settings, io)
  checkSettingsFlags(settings, project)
  if (project !== undefined) return await deployProject(project, settings, io)

  if (group === undefined) {
    throw new UsageError(
      `name the group of the machines: --group GROUP. The default of lyre install is ${DEFAULT_GROUP}`,
    )
  }
  if (more.length > 0)
    throw new UsageError(
      `deploy takes one folder, and ${more[0]} is a second: put all files into one`,
    )
  if (folder === undefined && !back)
    throw new UsageError('name the folder to deploy, or add --back')
  return await rollOut({ folder, group }, settings, io)
}

async function deployProject(
  project: Project,
  settings: DeploySettings,
  io: ProcessIo,
): Promise<number> {
  const { app: folder, group } = project
  for (const flag of ['group', 'as'] as const) {
    if (settings[flag] === undefined) continue
    throw new UsageError(
      `${basename(project.file)} names the application and its group: leave out --${flag}, or name a folder`,
    )
  }

  const refusal = describeMissingKey(project, settings)
  if (refusal !== undefined) throw new UsageError(refusal)

  const leftBehind = settings.back ? [] : await buildForMachines(project, io)
  const data = [...project.data, ...(settings.data ?? [])]
  return await rollOut(
    { folder, group, project, leftBehind },
    { ...settings, group: [group], data },
    io,
  )
}

async function rollOut(source: Source, settings: DeploySettings, io: ProcessIo): Promise<number> {
  const { folder, group, project, leftBehind = [] } = source
  const { name = defaultName(), back } = settings
  const warnings =
    folder === undefined || back ? [] : await projectWarnings(folder, settings, project)
  const staleness = project || back ? undefined : await findStaleness(folder, settings)
  const options = { headers: PUBLISHER_HEADERS }

  return visit({ ...settings, name, options }, io, async (visit) => {
    const { lyre, network, signal, print, warn, printError } = visit
    for (const text of [...leftBehind, ...warnings]) warn(sanitize(text))
    lyre.on(
      'warning',
      ({ code, text }) => code === 'offer-failed' && !report.hasBegun && warn(sanitize(text)),
    )

    const report = new RolloutReport(visit, settings.withoutNode, back)
    const reading = showReading(visit)
    const stages = {
      signal,
      batch: settings.batch,
      probationMs: settings.probation ?? project?.probationMs,
      waitMs: settings.wait,
      onRollout: report.update.bind(report),
    }

    const cancel = network.schedule(SILENCE_MS, () => {
      if (report.hasMachines || project) return
      print(`looking for the machines of ${sanitize(group)}. Ctrl-C ends this`)
      if (report.hasBegun) print('if they know the application by another name, add --as NAME')
    })

    try {
      await lyre.start({ signal })
      const { expect, withoutNode } = settings
      const version = {
        ...(folder !== undefined && versionOptions(visit, folder, settings, project, staleness)),
        onProgress: reading.onProgress,
      }

      if (project !== undefined) {
        const ofProject = createProjectDeploy(visit, project, settings, io)
        const rollout = await ofProject.run(stages, version)
        await warnOfEarlierUpdaters(visit, project, report.statuses, commandFor(project, 'install'))
        report.endWatch()
        const reasons = await ofProject.verify(rollout)
        report.end(rollout, true)
        warnOfStatus(visit, reasons)
        return 0
      }

      const { path } = lyre.disk
      const name = settings.as ?? (folder && path.basename(path.resolve(folder)))
      const rollout =
        folder === undefined || back
          ? await deployBack(lyre, group, { ...stages, expect, name })
          : await deploy(lyre, group, folder, {
              ...stages,
              ...version,
              expect,
              facts: { withoutNode },
            })
      const app = { group, name: rollout.name }
      await warnOfEarlierUpdaters(visit, app, report.statuses, `${ownCommand()} install`)
      report.end(rollout, true)
      if (expect === undefined) report.warnOfAbsent(rollout)
      warnOfStatus(visit, describeReported(lyre, report.statuses))
      return 0
    } catch (error) {
      if (error instanceof SettingsError) {
        printError(error.message)
        return 1
      }
      if (error instanceof RolloutError) report.end(error.rollout, false)
      else if (signal.aborted) report.interrupt()
      if (!(error instanceof RolloutError || error instanceof TimeoutError)) throw error
      const { why, lines } = explain(error, source, settings)
      printError(sanitize(why), report.hasMachines ? lines : hintsOfSearch(lyre))
      return 1
    } finally {
      cancel()
      reading.clear()
    }
  })
}

/** The message of a failure, and the lines below it. In JSON, the message stays whole. */
function explain(
  error: Error,
  source: Source,
  { back, json }: DeploySettings,
): { why: string; lines: string[] } {
  if (!(error instanceof RolloutError)) return { why: error.message, lines: [] }
  const { message, rollout } = error
  const advice = describeSplit(rollout, back ? undefined : backCommand(source, rollout))
  if (json) return { why: message, lines: advice }
  const { why, lines } = describeFailure(rollout, message)
  return { why, lines: [...lines, ...advice] }
}

function backCommand({ project, group }: Source, { name }: Rollout): string {
  if (project !== undefined) return commandFor(project, 'deploy', '--back')
  return `${ownCommand()} deploy --back --group ${typedWord(group)} --as ${typedWord(name)}`
}

/** The options that say what the version contains, and which machines it fits. */
function versionOptions(
  { warn }: Visit,
  folder: string,
  settings: DeploySettings,
  project?: Project,
  staleness?: Error,
): DeployOptions {
  const { exclude, data, notData } = settings
  return {
    name: project?.name ?? settings.as,
    folderName: project?.name,
    exclude,
    allowSecrets: settings.allowSecrets,
    data,
    notData,
    packages: settings.withoutPackages ? false : settings.packages,
    onInstallation(facts, peer) {
      if (staleness !== undefined) throw staleness
      if (!settings.replace) refuseOtherPackage(folder, facts, peer.name)
      if (project !== undefined) return
      for (const text of mainWarnings(folder, findMain(folder), facts))
        warn(sanitize(`${peer.name}: ${text}`))
    },
  }
}

/** @throws UsageError if a flag concerns settings, and this deploy brings none. */
function checkSettingsFlags(settings: DeploySettings, project: Project | undefined): void {
  const [flag] = settings.apply ? ['--apply'] : answerFlagsOf(settings)
  if (flag === undefined) return
  if (settings.back || settings.codeOnly)
    throw new UsageError(
      `${settings.back ? '--back' : '--code-only'} changes no settings: leave out ${flag}`,
    )
  if (project === undefined)
    throw new UsageError(`${flag} is for the deploy of a project file, without a folder`)
  checkAnswers(project, settings)
}

/** @throws UsageError if the flags that choose the files contradict each other, or --back. */
function checkFileFlags(settings: DeploySettings): void {
  const { back, exclude, data, notData } = settings
  if (settings.packages && settings.withoutPackages)
    throw new UsageError('leave out either --packages or --without-packages')
  const forFiles = {
    '--exclude': exclude,
    '--allow-secrets': settings.allowSecrets,
    '--data': data,
    '--not-data': notData,
    '--packages': settings.packages,
    '--without-packages': settings.withoutPackages,
  }
  const [flag] = Object.entries(forFiles).find(([, value]) => value !== undefined) ?? []
  if (back && flag !== undefined) throw new UsageError(`--back sends no files: leave out ${flag}`)
}

/** Why the packages of a mere folder must not go to installed machines, which ask for them. */
async function findStaleness(
  folder: string | undefined,
  { withoutPackages, exclude = [], yes, codeOnly }: DeploySettings,
): Promise<Error | undefined> {
  if (folder === undefined || withoutPackages || yes || codeOnly) return undefined
  return await checkPackages(folder, { exclude }).then(
    () => undefined,
    (error: Error) => error,
  )
}

/**
 * Names what may go wrong on the machines, as far as the files on this computer show it.
 * @throws UsageError if stale packages would travel.
 */
async function projectWarnings(
  folder: string,
  { withoutPackages, packages, exclude = [], yes, codeOnly }: DeploySettings,
  project?: Project,
): Promise<string[]> {
  const check = {
    exclude: [...(project?.exclude ?? []), ...exclude],
    // The packages of a mere folder stay here, unless a machine asks for them.
    isAccepted: yes || codeOnly || !(project || packages),
  }
  const programs =
    project?.programs.flatMap(({ kind, command }) => (kind === 'run' ? command.slice(0, 1) : [])) ??
    guessPrograms(folder)
  return [
    ...filesOnLoopback(folder, programs).map(
      (file) =>
        `${file} has interface: '127.0.0.1', so other machines will not see it unless LYRE_INTERFACE is set: remove that option`,
    ),
    ...(withoutPackages ? [] : await checkPackages(folder, check)),
  ]
}
