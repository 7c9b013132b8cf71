// Reads the wanted state from its two sources: a project file, or flags.

import { posix } from 'node:path'
import { projectFactsOf } from '../../../src/fleet/laptop/checkout.ts'
import type { Wanted } from '../../../src/fleet/plan/wanted.ts'
import { wantedMachineOf } from '../../../src/fleet/plan/wanted.ts'
import { TEXT_OPTIONS } from '../../../src/node/options/flag-options.ts'
import type { Changes, Variable } from '../../../src/project/installed-settings.ts'
import type { Project } from '../../../src/project/model.ts'
import { defaultName } from '../../shared/user-identity.ts'
import { portableDataPath } from './data-paths.ts'
import type { InstallFlags } from './flags.ts'
import { checkUsage, chooseMachines } from './usage.ts'

const HERE = 'this machine'
const WAIT_MS = 60_000
const PROBATION_MS = 30_000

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

function passedOnBy(flags: InstallFlags): Variable[] {
  return (Object.keys(PASSED_ON) as PassedOn[]).flatMap((key): Variable[] =>
    flags[key] ? [[TEXT_OPTIONS[key].variable, String(Number(flags[key]))]] : [],
  )
}

/**
 * @param words names or ssh destinations. None means all machines.
 * @throws UsageError
 */
export function wantedByProject(
  project: Project,
  flags: InstallFlags,
  words: readonly string[],
): Wanted {
  return {
    ...termsOf(flags, project.probationMs),
    app: project.name,
    folder: project.app,
    project,
    facts: projectFactsOf(project, defaultName()),
    machines: chooseMachines(project, flags, words).map((one) => wantedMachineOf(project, one)),
    data: project.data.map((path) => `./${posix.join(project.name, path)}`),
  }
}

/** @throws UsageError */
export function wantedByFlags(flags: InstallFlags, words: readonly string[]): Wanted {
  const hosts = [...new Set(words)]
  const { app, folder } = checkUsage(flags, hosts)
  const stated: Changes = {
    name: flags.as,
    group: flags.group,
    main: flags.main,
    exclude: flags.exclude,
    programs: flags.program?.flat(),
    variables: flags.env,
    capabilities: flags.capability?.flat(),
    restartBlockedMs: flags.restartBlocked,
    memoryBytesMax: flags.memoryMax,
    isRoot: flags.withoutRoot ? false : flags.root,
  }

  const machine = { stated, roles: flags.role, nodes: flags.node }
  return {
    ...termsOf(flags),
    app,
    folder,
    machines: (flags.local ? [HERE] : hosts).map((host) => ({ ...machine, name: host, host })),
    data: flags.data?.map((path) => portableDataPath(folder, path)),
  }
}

function termsOf(
  flags: InstallFlags,
  probationMs = PROBATION_MS,
): Pick<Wanted, 'order' | 'probationMs' | 'waitMs' | 'passedOn' | 'withheld'> {
  return {
    order: flags,
    probationMs: flags.probation ?? probationMs,
    waitMs: flags.wait ?? WAIT_MS,
    passedOn: passedOnBy(flags),
    withheld: ADDRESSES.filter((key) => flags[key] !== undefined).map((key) => TEXT_OPTIONS[key]),
  }
}
