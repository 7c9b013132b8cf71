// Takes one machine through an installation, and prints each step.

import { posix } from 'node:path'
import { formatSize } from '../../../../src/base/sizes.ts'
import { pluralize } from '../../../../src/base/wording.ts'
import type { Findings } from '../../../../src/fleet/plan/findings.ts'
import { hideValues, secretsOf } from '../../../../src/fleet/systemd/hidden-values.ts'
import {
  findInstallations,
  listVersion,
  type Proof,
  planNativePackages,
  signVersion,
  type VersionFacts,
  type VersionMetadata,
} from '../../../../src/libraries/files/index.ts'
import { readSwitch, TEXT_OPTIONS } from '../../../../src/node/flag-options.ts'
import {
  filesOnLoopback,
  filesWithNode,
  findMain,
  keylessWarnings,
} from '../../../../src/project/app-programs.ts'
import {
  type Changes,
  commandOf,
  filesOf,
  isDashboard,
  merge,
  type Program,
  programFactsOf,
  type Settings,
  type Variable,
} from '../../../../src/project/installed-settings.ts'
import {
  APPS,
  INSTALLATIONS,
  KEYS,
  NETWORK_KEY,
  STATES,
  stateFolderOf,
  unitOf,
  updatesUnitOf,
} from '../../../../src/project/machine-paths.ts'
import { describeSettings } from '../../../../src/project/machine-settings.ts'
import { stalePackageWarnings } from '../../../../src/project/package-json.ts'
import { type Described, settingsOf } from '../../../../src/project/project-settings.ts'
import type { ProcessIo } from '../../../shared/process-io.ts'
import { visit } from '../../../shared/subcommand-runner.ts'
import { finishReplacement } from '../../devices/replacement.ts'
import type { InstallFlags } from '../flags.ts'
import { type Admission, type Membership, networkFlags, planAdmission } from '../plan/admission.ts'
import { planProjectAdmission } from '../plan/project-admission.ts'
import {
  checkLyreTravels,
  envFileWarnings,
  inheritSettings,
  refuseSecondCopy,
  secondCopyWarnings,
} from '../plan/project-check.ts'
import { planSettings, type SettingsPlan } from '../plan/settings-plan.ts'
import { checkPrograms, send } from './app-upload.ts'
import { checkFleet, findDeploys } from './fleet-check.ts'
import { awaitHealth, describeSplit } from './health-check.ts'
import { mainWarnings } from './installed-project.ts'
import { buildOn, describeBuilds } from './native-step.ts'
import { reviewPaths, reviewProjectPaths } from './path-review.ts'
import type { Target } from './ssh.ts'

/** The context for installing one machine. */
export interface Setup {
  readonly target: Target
  readonly app: string
  readonly folder: string
  readonly flags: InstallFlags
  /** Takes the place of the lasting flags, also of --as, --group, --exclude and --data. */
  readonly described?: Described | undefined
  readonly io: ProcessIo
  /** The names already taken by earlier machines of this run. */
  readonly names: Set<string>
  readonly rollout: Rollout
  /** Runs when all is prepared, right before the programs start. */
  beforeSwitch?(): Promise<void>
  print(line: string): void
  warn(line: string): void
}

/** What the earlier machines of this run have shown. */
export interface Rollout {
  /** By group, the deploys that were offered before the first machine stopped offering its own. */
  readonly deploys: Map<string, readonly VersionMetadata[]>
  hasPassedProbation: boolean
  /** The settings that the machines of a project had before this run, by name. */
  formerSettings?: ReadonlyMap<string, Changes>
  /** Resolves when the latest admission has ended. */
  admitted?: Promise<unknown>
}

/** An installation has failed on a machine whose programs ran, so no further machine gets it. */
export class ReinstallError extends Error {}

/** The outcome for one machine. */
export interface Result {
  readonly state: 'ok' | 'written' | 'planned' | 'removed'
  readonly name?: string
  readonly group?: string
  /** The links of its dashboards. */
  readonly links?: readonly string[]
}

const WAIT_MS = 60_000
const PROBATION_MS = 30_000
const REPLACEMENT_MS = 5_000
const ALLOW_VOLATILE = TEXT_OPTIONS.allowVolatile.variable
/**
 * The flags that the services get too. Nodes find each other only if they use the same port and
 * ways of discovery.
 */
const PASSED_ON: Readonly<Record<PassedOn, true>> = {
  port: true,
  mdns: true,
  scan: true,
  ipv6: true,
  allowVolatile: true,
}
/** The services do not get these flags, because the right value can differ between machines. */
const ADDRESSES = ['mailboxPort', 'connect', 'gossipConnect'] as const

/** The other flags that do not become variables of the services. */
type NotPassedOn =
  | 'name'
  | 'interface'
  | 'awaitInterface'
  | 'advertise'
  | 'state'
  | 'remember'
  | 'gossipBind'
  | 'beaconInterval'
  | 'key'
  | 'deviceKey'
  | 'logLevel'
/** All other flags of a node, so a new one compiles only once it is in one of the three lists. */
type PassedOn = Exclude<keyof typeof TEXT_OPTIONS, (typeof ADDRESSES)[number] | NotPassedOn>

/**
 * Installs one machine.
 * @throws Error whose first line is the cause, followed by details.
 */
export async function install(given: Setup, membership: Membership): Promise<Result> {
  const setup = { ...given, flags: flagsOf(given) }
  const { app, flags, names, print, warn } = setup
  const findings = await inspect(setup)
  const plan = await planMachine(setup, findings)
  const wanted = plan.settings
  const admission = setup.described
    ? planProjectAdmission(flags, membership, findings, setup.described)
    : planAdmission(flags, membership, findings, wanted.name ?? findings.hostName)
  const settings = { ...wanted, name: admission.name ?? wanted.name }
  const { name = findings.hostName, group } = settings
  if (names.has(name)) {
    throw new Error(
      `another machine is also called ${name}: change its host name, or install it alone with --as`,
    )
  }
  names.add(name)

  if (flags.settingsOnly) await checkActiveVersion(setup, findings, settings)
  const code = flags.settingsOnly ? undefined : await planCode(setup, findings, settings)
  for (const warning of secondCopyWarnings(setup, findings.packagesByApp)) warn(warning)
  for (const warning of networkWarnings(setup, settings)) warn(warning)
  for (const warning of plan.warnings) warn(warning)
  if (flags.replace && !setup.described && findings.units.length === 0) {
    warn(
      `a new SD card has none of the settings of the former ${name}: if this command lacks its --program, --env, --exclude or --data, run it again with them`,
    )
  }
  const canLook = findings.isBooted && membership.key !== undefined && !flags.dryRun
  const { group: former } = findings.settings
  if (canLook && code) await lookAtFleet(setup, group, group !== former && !setup.described)
  if (former !== undefined && group !== former) {
    warn(
      setup.described
        ? `it leaves the group ${former}: to stay, set "group" in the project file`
        : `it leaves the group ${former}, and this replaces its ${app}: to run both, rename one folder and install each`,
    )
  }

  await code?.send()
  await step(setup, [admission.what], () => admit(setup, admission, settings))

  await step(setup, [...plan.steps, ...describe(app, settings, findings)], async () => {
    const signature =
      code && membership.devices && !flags.local
        ? await sign(setup, settings, code.facts)
        : undefined
    await setup.beforeSwitch?.()
    await switchOver(setup, findings, settings, signature)
  })
  if (flags.dryRun) return { state: 'planned', name, group }
  if (!findings.isBooted) {
    if (findings.keys.device !== undefined)
      warn(`all copies of this disk would be one device: an image needs an --invitation`)
    print('done. systemd does not run here, so the services start at the next boot')
    return { state: 'written', group }
  }
  print(`ok, as ${name}`)
  const links = await showLinks(setup, settings)
  return { state: 'ok', name, group, ...(links.length > 0 && { links }) }
}

/** The flags, with those that the project file stands for and that are no saved settings. */
function flagsOf({ app, flags, described }: Setup): InstallFlags {
  if (described === undefined) return flags
  const { project, machine } = described
  return {
    ...flags,
    as: machine.name,
    group: project.group,
    data: project.data.map((path) => posix.join(app, path)).map((path) => `./${path}`),
    probation: flags.probation ?? project.probationMs ?? PROBATION_MS,
  }
}

/**
 * Decides the settings, and changes nothing.
 * @throws Error if the machine would lose something.
 */
export async function planMachine(setup: Setup, findings: Findings): Promise<SettingsPlan> {
  const { app, folder, flags, described, io } = setup
  const saved = inheritSettings(setup, findings)
  if (described === undefined) {
    if (flags.replaceSecret)
      throw new Error('--replace-secret needs a project file: with --app, use --env')
    const [secret] = flags.env?.find(([name]) => new Map(saved.secrets).has(name)) ?? []
    if (secret)
      throw new Error(
        `${secret} is a secret there: in the project, run lyre install --replace-secret ${secret}`,
      )

    const main = findMain(folder)
    const defaultMain = flags.main && (main[0] ?? '')
    const exclude = await reviewPaths(setup, findings)
    const settings = merge({ main }, saved, changesOf(flags), { defaultMain, exclude })
    const warnings = [
      ...removalWarnings(saved, settings),
      ...stateWarnings(app, findings.settings, settings),
    ]
    return { settings, steps: [], warnings }
  }

  refuseSecondCopy(setup, findings.packagesByApp)
  const { settings, steps, warnings } = planSettings(described, saved, {
    variables: io.variables,
    replaced: flags.replaceSecret ?? [],
    fleet: setup.rollout.formerSettings,
    passedOn: passedOnBy(flags),
  })
  const exclude = await reviewProjectPaths(setup, findings, settings.exclude)
  const { name = findings.hostName } = saved
  const isRenamed = findings.units.length > 0 && name !== settings.name
  const renaming = isRenamed ? [`it was called ${name}, and becomes ${settings.name}`] : []
  return { settings: { ...settings, exclude }, steps, warnings: [...renaming, ...warnings] }
}

/**
 * Prints the link of each dashboard.
 * @returns the links.
 */
async function showLinks(
  { target, app, print, warn }: Setup,
  settings: Settings,
): Promise<string[]> {
  const dashboards = settings.programs.filter(isDashboard)
  if (dashboards.length === 0) return []
  const { links } = await target.look()
  return dashboards.flatMap((program) => {
    const link = links[unitOf(app, program)]
    if (link) print(`${program.name} is at ${link}`)
    else warn(`${program.name} has no link yet: see why with lyre output ${settings.name}`)
    return link || []
  })
}

/** Admits one machine at a time, because each change of the list of devices builds on the last. */
function admit(setup: Setup, admission: Admission, settings: Settings): Promise<void> {
  const { target, flags, io, rollout, warn } = setup
  const admitted = Promise.resolve(rollout.admitted).then(async () => {
    await admission.perform?.(target, settings, io.signal)
    if (!admission.isReplacement || admission.name === undefined) return
    const visitor = { ...networkFlags(flags), wait: REPLACEMENT_MS }
    const exitCode = await finishReplacement(visitor, io, admission.name)
    if (exitCode !== 0)
      warn('not all devices have confirmed the replacement: run lyre map review later')
  })
  rollout.admitted = admitted.catch(() => {})
  return admitted
}

/** Prints a step, and takes it unless this is a dry run. */
async function step(
  { flags, io, print }: Setup,
  lines: readonly string[],
  act: () => Promise<unknown> | undefined,
): Promise<void> {
  io.signal.throwIfAborted()
  for (const line of lines) print(flags.dryRun ? `would ${line}` : line)
  if (!flags.dryRun) await act()
}

/** Lists and checks the version for a machine. */
async function planCode(
  setup: Setup,
  findings: Findings,
  settings: Settings,
): Promise<{ facts: VersionFacts; send(): Promise<void> }> {
  const { target, app, folder, io, warn } = setup
  const { signal } = io
  const { exclude } = settings
  const native = await planNativePackages(folder, { machines: [findings.native], exclude, signal })
  const facts = { ...native.facts, exclude }
  const entries = await listVersion(folder, { exclude, facts, signal })
  checkPrograms(folder, entries, settings)
  for (const warning of stalePackageWarnings(folder)) warn(warning)
  for (const warning of mainWarnings(folder, programFactsOf(settings))) warn(warning)
  // Node.js also finds a Lyre that the operator has installed above the application.
  const needsLyre = (await target.missing([`${APPS}/node_modules/lyre`])).length > 0
  if (needsLyre) checkLyreTravels(setup, entries, filesOf(settings))
  if (findings.units.length === 0 && !setup.described)
    for (const warning of envFileWarnings(setup)) warn(warning)

  const sizes = entries.flatMap((entry) => (entry.kind === 'file' ? entry.bytes : []))
  const size = `${pluralize(sizes.length, 'file')}, ${formatSize(sizes.reduce((sum, bytes) => sum + bytes, 0))}`
  return {
    facts,
    async send() {
      await step(setup, describeBuilds(native), async () => {
        for (const warning of await buildOn(target, native)) warn(warning)
      })
      await step(setup, [`copy ${app} and its packages to ${APPS}/${app}: ${size}`], () =>
        send(target, entries, signal),
      )
    },
  }
}

/** @throws Error if the settings do not fit the version that the machine has. */
async function checkActiveVersion(
  { target, app }: Setup,
  findings: Findings,
  settings: Settings,
): Promise<void> {
  const refuse = (why: string): never => {
    throw new Error(`${why}: leave out --settings-only`)
  }
  if (!findings.units.some(({ author }) => author === 'install'))
    refuse(`${app} is not installed there`)
  if (settings.group !== findings.settings.group) refuse('a version belongs to its --group')

  const files = settings.programs
    .filter(({ kind }) => kind !== 'lyre')
    .map((one) => commandOf(one, settings)[0] ?? 'main.js')
  const [missing] = await target.missing(files.map((file) => `${APPS}/${app}/${file}`))
  if (missing !== undefined) refuse(`these settings need new code, because there is no ${missing}`)
}

/** Activates the installation, and waits until the machine is ok. */
async function switchOver(
  setup: Setup,
  { isRunning, isBooted, hostName }: Findings,
  settings: Settings,
  signature: Proof | undefined,
): Promise<void> {
  const { target, flags, io, rollout, print, warn } = setup
  const probationMs = rollout.hasPassedProbation ? 0 : (flags.probation ?? PROBATION_MS)
  if (isRunning) {
    const duration = probationMs > 0 ? ` for ${probationMs / 1_000} s` : ''
    print(`trying the programs${duration}; if they fail, the previous installation returns`)
  }

  try {
    const warnings = await target.install(settings, {
      isSettingsOnly: flags.settingsOnly,
      version: { signature, data: flags.data, replaces: rollout.deploys.get(settings.group) },
      isWithoutNode: flags.withoutNode,
      probationMs,
    })
    for (const warning of warnings) warn(warning)
    if (!isBooted) return

    print('installed; waiting until the services have started')
    await verify(setup, settings.name ?? hostName, settings)
    // In the project file, the limit is a default, which also covers programs without a node.
    if (settings.restartBlockedMs && !setup.described) await warnOfUnwatched(setup, settings)
    rollout.hasPassedProbation ||= isRunning
  } catch (error) {
    if (io.signal.aborted) {
      const undo = isRunning
        ? ', and restores the previous one if the programs fail their trial'
        : ''
      warn(
        `interrupted, but the machine finishes the installation by itself${undo}: see the result with lyre status, or run this command again`,
      )
    }
    // The message quotes the journal.
    const message = hideValues((error as Error).message, secretsOf(settings))
    throw isRunning ? new ReinstallError(message) : new Error(message)
  }
}

/** Only the heartbeats of a node show that a program is blocked. */
async function warnOfUnwatched({ target, app, warn }: Setup, settings: Settings): Promise<void> {
  const units = settings.programs.map((one) => unitOf(app, one))
  for (const unit of await target.withoutNode(units))
    warn(`--restart-blocked does nothing for ${unit} until it starts a node with startLyre()`)
}

/**
 * Removes the installation from one machine.
 * @throws Error like install().
 */
export async function remove(setup: Setup): Promise<Result> {
  const { target, app, flags, print } = setup
  const { units } = await inspect(setup)
  const listed = units.map(({ name }) => name).join(', ')
  if (!flags.dryRun) await target.remove()
  if (units.length === 0) print(`${app} has no services there`)
  else {
    const kept = `${APPS}/${app}, the state in ${STATES}/${app} and the keys in ${KEYS} stay`
    print(`${flags.dryRun ? 'would remove' : 'removed'} ${listed}. ${kept}`)
  }
  return { state: flags.dryRun ? 'planned' : 'removed' }
}

async function inspect({ target, flags, described }: Setup): Promise<Findings> {
  const findings = await target.look()
  const { isBooted, whyVolatile, settings } = findings
  if (!isBooted && !flags.local)
    throw new Error('systemd does not run there, and lyre install needs it')
  const isMeant = merge(
    described ? settingsOf(described.project, described.machine) : settings,
    changesOf(flags),
  ).variables.some(([name, value]) => name === ALLOW_VOLATILE && readSwitch(value))
  // Accept a volatile disk if the system is not booted, because images may be built in memory.
  if (!isBooted || whyVolatile === undefined || isMeant) return findings
  const advice = [
    'On Raspberry Pi OS, run sudo raspi-config nonint disable_overlayfs there, reboot, and run this command again.',
    'If the installation only has to last until the next boot, add --allow-volatile.',
  ]
  throw new Error([whyVolatile, ...advice].join('\n'))
}

function passedOnBy(flags: InstallFlags): Variable[] {
  return (Object.keys(PASSED_ON) as PassedOn[]).flatMap((key): Variable[] =>
    flags[key] ? [[TEXT_OPTIONS[key].variable, String(Number(flags[key]))]] : [],
  )
}

function changesOf(flags: InstallFlags): Changes {
  const { as, group, main, program, env = [], exclude } = flags
  const variables = [...passedOnBy(flags), ...env]
  return {
    name: as,
    group,
    main,
    exclude,
    programs: program?.flat(),
    capabilities: flags.capability?.flat(),
    restartBlockedMs: flags.restartBlocked,
    memoryBytesMax: flags.memoryMax,
    isRoot: flags.withoutRoot ? false : flags.root,
    variables,
  }
}

/** The programs whose text on this computer is what the machine runs. */
function sentFilesOf(flags: InstallFlags, settings: Settings): string[] {
  return flags.settingsOnly ? [] : filesOf(settings)
}

/**
 * Names the programs that seem to be hidden from all other machines. Their text cannot prove it.
 */
function loopbackWarnings(folder: string, flags: InstallFlags, settings: Settings): string[] {
  // The variable replaces the option of a program.
  if (settings.variables.some(([name]) => name === 'LYRE_INTERFACE')) return []
  return filesOnLoopback(folder, sentFilesOf(flags, settings)).map(
    (file) =>
      `${file} has interface: '127.0.0.1', so no other machine will see it: remove that option, or set LYRE_INTERFACE ("env" in a project file, otherwise --env LYRE_INTERFACE=wlan0)`,
  )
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

/**
 * Names what may keep the programs from their peers or leave them open, although this computer
 * reaches the machine.
 */
function networkWarnings({ folder, flags }: Setup, settings: Settings): string[] {
  const variables = new Map(settings.variables)
  const withheld = ADDRESSES.filter((key) => flags[key] !== undefined)
    .map((key) => TEXT_OPTIONS[key])
    .filter(({ variable }) => !variables.has(variable))
  return [
    ...loopbackWarnings(folder, flags, settings),
    ...keylessWarnings(folder, sentFilesOf(flags, settings)),
    ...withheld.map(
      ({ flag, variable }) =>
        `${flag.split(' ')[0]} applies only to this command: if the services need it too, set ${variable} ("env" in a project file, otherwise --env ${variable}=...)`,
    ),
  ]
}

function describe(app: string, settings: Settings, { node, units }: Findings): string[] {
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

async function sign(
  { app, folder, flags, io }: Setup,
  { group, exclude }: Settings,
  facts: VersionFacts,
): Promise<Proof | undefined> {
  let signature: Proof | undefined
  await visit(networkFlags(flags), io, async ({ lyre, signal }) => {
    await lyre.start({ signal })
    signature = await signVersion(lyre, group, folder, {
      name: app,
      folderName: app,
      exclude,
      facts,
      signal,
    })
    return 0
  })
  io.signal.throwIfAborted()
  return signature
}

async function lookAtFleet(
  { app, flags, io, names, rollout, warn }: Setup,
  group: string,
  isJoining: boolean,
): Promise<void> {
  const { deploys } = rollout
  if (!isJoining && deploys.has(group)) return
  const { wait = WAIT_MS } = flags
  const newcomer = { app, group, isGroupNamed: flags.group !== undefined, names }
  await visit({ ...networkFlags(flags), isObserver: true }, io, async (visitor) => {
    if (isJoining) for (const warning of await checkFleet(visitor, newcomer, wait)) warn(warning)
    if (!deploys.has(group)) deploys.set(group, await findDeploys(visitor, newcomer, wait))
    return 0
  })
  io.signal.throwIfAborted()
}

async function verify(
  { target, folder, flags, io, warn }: Setup,
  name: string,
  settings: Settings,
): Promise<void> {
  const addresses = await target.settle()
  const variables = new Map(settings.variables)
  const programCount = filesWithNode(folder, sentFilesOf(flags, settings)).length

  // With --local, use the services' own key, port and interface, so that our node finds them.
  const own = flags.local && {
    key: NETWORK_KEY,
    ...(variables.has('LYRE_PORT') && { port: Number(variables.get('LYRE_PORT')) }),
    ...(variables.has('LYRE_INTERFACE') && {
      interface: variables.get('LYRE_INTERFACE')?.split(',') ?? [],
    }),
  }

  await visit({ ...networkFlags(flags), ...own }, io, async (visitor) => {
    const { faults, warnings } = await awaitHealth(
      visitor,
      { name, addresses, programCount, causes: loopbackWarnings(folder, flags, settings) },
      flags.wait ?? WAIT_MS,
    )

    const journal = await target.check()
    if (faults.length > 0)
      throw new Error(['it is installed, but not ok', ...faults, journal].join('\n'))
    for (const warning of warnings) warn(warning)
    return 0
  })

  io.signal.throwIfAborted()
}

/**
 * Compares the versions of the installed machines.
 * @returns a warning if they differ.
 */
export async function compare(
  flags: InstallFlags,
  io: ProcessIo,
  names: ReadonlySet<string>,
  { group, name }: { readonly group: string; readonly name: string },
): Promise<string | undefined> {
  let warning: string | undefined
  await visit({ ...networkFlags(flags), isObserver: true }, io, async ({ lyre, signal }) => {
    const watch = lyre.watchStatus()
    await lyre.start({ signal })
    const limits = { signal, timeoutMs: flags.wait ?? WAIT_MS }
    const [{ items }] = await Promise.all([
      findInstallations(lyre, group, name, limits),
      lyre.synced(limits),
    ])
    warning = describeSplit(watch.list(), names, items)
    return 0
  })
  return warning
}
