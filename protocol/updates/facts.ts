// The facts that travel in a file inside a version, and those that an installed machine announces.
// Spec: facts.md.

import { fromUtf8 } from '../base/bytes.ts'
import { JSON_BYTES_MAX, jsonExcess, measureJson } from '../base/json-size.ts'
import { machineKey } from '../files/machine-status.ts'
import {
  isNativePackage,
  isPlatform,
  type NativePackage,
  type Platform,
} from './native-packages.ts'

/** The name of the file in the top folder of a version. */
export const FACTS_FILE = '.lyre-facts.json'
const COMMIT = /^[\da-f]{40,64}$/
const INSTALLATION_KEY = /^lyre\/files\/installation-[\da-f]{8}\/(.+)$/s

/** What a version tells the updaters. It must hold no secret. */
export interface VersionFacts {
  /** The paths that belong to the machine, as in a .gitignore in the folder. */
  readonly exclude?: readonly string[] | undefined
  /** The files and folders that only the programs and root may read, relative to the folder. */
  readonly private?: readonly string[] | undefined
  /** The files that a clone lacks, relative to the folder. Default: found from .gitignore. */
  readonly ignored?: readonly string[] | undefined
  /** Whether a program may pass its trial although it no longer keeps a node. */
  readonly withoutNode?: boolean | undefined
  /** The packages for which a machine uses its own build. */
  readonly native?: readonly NativePackage[] | undefined
  /** The folders of the packages with addons that the program can do without. */
  readonly optionalAddons?: readonly string[] | undefined
  /** Where the version comes from. */
  readonly origin?: VersionOrigin | undefined
  /** The settings that it was deployed for, by the name of the machine. */
  readonly needs?: Readonly<Record<string, SettingsFacts>> | undefined
}

/** Who has sent a version, and from which checkout. */
export interface VersionOrigin {
  readonly sender: string
  /** Absent for a folder without git. */
  readonly commit?: string | undefined
  /** Whether the checkout had changes that are not in the commit. */
  readonly hasChanges?: boolean | undefined
}

/** The settings of one machine, as far as all peers may know them. */
export type SettingsFacts = Pick<InstallationFacts, 'programs' | 'services' | 'settings'>

/** What a machine tells of a version that it keeps. */
export interface KeptVersionFacts {
  readonly id: string
  /** As in an installation. */
  readonly content: string
  /** Equal for versions that can stand for each other. */
  readonly fingerprint?: string | undefined
  readonly origin?: VersionOrigin | undefined
  /** The names in its `needs`. */
  readonly machines?: readonly string[] | undefined
  /** This machine's entry in its `needs`. */
  readonly needs?: SettingsFacts | undefined
  /** The files of today's programs that it lacks. */
  readonly lacks: readonly string[]
  /** How the machine's settings differ from those that the version was deployed for. */
  readonly differences: readonly string[]
}

/** How an installed program has fared. */
export interface RunFacts {
  readonly program: string
  /**
   * `steady`: it has not ended since its version became active. `stopped`: somebody has stopped it.
   */
  readonly state: 'steady' | 'restarted' | 'stopped'
  /** Its latest versions that have crashed. */
  readonly crashes: readonly CrashFacts[]
}

/** The crashes of one program in one version. */
export interface CrashFacts {
  /** The first digits of the id of the version. */
  readonly version: string
  readonly count: number
  /** The file and line of the last crash, if the program has printed them. */
  readonly location?: string | undefined
}

/** What a machine tells each deploy about its installation. It must hold no secret. */
export interface InstallationFacts {
  /** The name of the application. */
  readonly name: string
  /** The paths that belong to the machine, as in a .gitignore in the folder. */
  readonly exclude?: readonly string[] | undefined
  /** What the addons of the programs have to be compiled for. */
  readonly platform?: Platform | undefined
  /** The native packages that the machine has built, such as `epoll@4.0.2`. */
  readonly builds?: readonly string[] | undefined
  /** The files that the services run, relative to the folder. */
  readonly programs?: readonly string[] | undefined
  /** The name of the package in the active version and at the last installation. */
  readonly packageNames?: readonly string[] | undefined
  /** A hash of the active version without its facts and dates. updates() adds it. */
  readonly content?: string | undefined
  /** The active version, and then the previous one. updates() adds them. */
  readonly versions?: readonly KeptVersionFacts[] | undefined
  /** The project's main file at the time when the installation's main file was chosen. */
  readonly defaultMain?: string | undefined
  /** The installed programs. A digest is empty if its value may be a secret. */
  readonly services?:
    | readonly {
        readonly name: string
        /** The digest of its command. */
        readonly command: string
        /** The digest of each variable that it gets. */
        readonly variables: Readonly<Record<string, string>>
      }[]
    | undefined
  /** The privileges and limits of the programs, by their names in the project file. */
  readonly settings?: Readonly<Record<string, string>> | undefined
  /** How each program has fared. Missing if the fetcher does not run the programs. */
  readonly runs?: readonly RunFacts[] | undefined
  /** By the name of a secret, the random id of its value. */
  readonly secretIds?: Readonly<Record<string, string>> | undefined
}

/** For each fact, a test of its grammar. */
type Grammar<Facts> = Readonly<Record<keyof Facts, (value: unknown) => boolean>>

const VERSION_GRAMMAR: Grammar<VersionFacts> = {
  exclude: isStringList,
  private: isStringList,
  ignored: isStringList,
  native: (value) => Array.isArray(value) && value.every(isNativePackage),
  optionalAddons: isStringList,
  withoutNode: (value) => typeof value === 'boolean',
  origin: isOrigin,
  needs: (value) => value === Object(value) && Object.values(Object(value)).every(isSettings),
}

const INSTALLATION_GRAMMAR: Grammar<InstallationFacts> = {
  name: (value) => typeof value === 'string',
  exclude: isStringList,
  platform: isPlatform,
  builds: isStringList,
  programs: isStringList,
  packageNames: isStringList,
  content: (value) => typeof value === 'string',
  defaultMain: (value) => typeof value === 'string',
  services: (value) => Array.isArray(value) && value.every(isService),
  settings: isStringRecord,
  runs: (value) => Array.isArray(value) && value.every(isRun),
  secretIds: isStringRecord,
  versions: (value) => Array.isArray(value) && value.every(isKeptVersion),
}

/** The names of the facts of a version that this Lyre knows. */
export const KNOWN_FACTS = Object.keys(VERSION_GRAMMAR).sort() as readonly (keyof VersionFacts)[]

/** The names of the facts that say something (facts.md 1.1). */
export function statedFacts(facts: VersionFacts): (keyof VersionFacts)[] {
  return KNOWN_FACTS.filter(
    (name) => !['[]', '{}', 'false'].includes(JSON.stringify(facts[name] ?? false)),
  )
}

/**
 * The text of the file.
 * @returns undefined if there are no facts.
 */
export function encodeFacts(facts: VersionFacts): string | undefined {
  const fields = statedFacts(facts).map((name) => [name, facts[name]])
  return fields.length === 0 ? undefined : `${JSON.stringify(Object.fromEntries(fields))}\n`
}

/** Whether two versions with the same files can stand for each other (facts.md 4.3). */
export function areInterchangeable(one: VersionFacts, other: VersionFacts): boolean {
  const [first, second] = [one, other].map(
    (facts) => `${facts.needs === undefined} ${encodeTerms(facts)}`,
  )
  return first === second
}

/** The facts that change how a version runs, as text. */
export function encodeTerms({ origin, needs, ...rest }: VersionFacts): string {
  return encodeFacts(rest) ?? ''
}

/** The crashes of each program of a machine in one version. */
export function crashesIn(
  { runs = [] }: Pick<InstallationFacts, 'runs'>,
  versionId: string,
): (CrashFacts & { readonly program: string })[] {
  return runs.flatMap(({ program, crashes }) =>
    crashes.flatMap((one) => (versionId.startsWith(one.version) ? { ...one, program } : [])),
  )
}

/** Reads the file, and ignores what it does not understand (facts.md 1.3). */
export function decodeFacts(file: Uint8Array): VersionFacts {
  if (jsonExcess(measureJson(file), JSON_BYTES_MAX) !== undefined) return {}
  try {
    return readFacts(JSON.parse(fromUtf8(file)))
  } catch {
    return {}
  }
}

/** The fields of a value that are facts of a version. */
export function readFacts(value: unknown): VersionFacts {
  return validFields<VersionFacts>(value, VERSION_GRAMMAR)
}

/**
 * The key of the live value of an installation.
 * @param place as for machineKey().
 */
export function installationKey(place: number, group: string): string {
  return machineKey(place, group).replace('machine', 'installation')
}

/** The group in the key of an installation, or undefined for any other key. */
export function groupOfInstallation(key: string): string | undefined {
  return INSTALLATION_KEY.exec(key)?.[1]
}

/**
 * Reads the live value.
 * @returns undefined if it is invalid (facts.md 2.1).
 */
export function readInstallation(value: unknown): InstallationFacts | undefined {
  const { name, ...others } = validFields<InstallationFacts>(value, INSTALLATION_GRAMMAR)
  return name === undefined ? undefined : { name, ...others }
}

function validFields<Facts>(value: unknown, grammar: Grammar<Facts>): Partial<Facts> {
  const fields: Facts = Object(value)
  const valid: Partial<Facts> = {}
  for (const name of Object.keys(grammar) as (keyof Facts)[]) {
    if (grammar[name](fields[name])) valid[name] = fields[name]
  }
  return valid
}

function isStringList(value: unknown): boolean {
  return Array.isArray(value) && value.every((one) => typeof one === 'string')
}

function isStringRecord(value: unknown): boolean {
  return typeof value === 'object' && value !== null && isStringList(Object.values(value))
}

function isService(value: unknown): boolean {
  const { name, command, variables } = Object(value)
  return isStringList([name, command]) && isStringRecord(variables)
}

function isSettings(value: unknown): boolean {
  const names = ['programs', 'services', 'settings'] as const
  return names.every((name) => INSTALLATION_GRAMMAR[name](Object(value)[name]))
}

function isRun(value: unknown): boolean {
  const { program, state, crashes } = Object(value)
  return isStringList([program, state]) && Array.isArray(crashes) && crashes.every(isCrash)
}

/** Whether a value has the grammar of the crashes in one version. */
export function isCrash(value: unknown): boolean {
  const { version, count, location = '' } = Object(value)
  return isStringList([version, location]) && Number.isSafeInteger(count)
}

function isOrigin(value: unknown): boolean {
  const { sender, commit, hasChanges = false } = Object(value)
  const isCommit = commit === undefined || (typeof commit === 'string' && COMMIT.test(commit))
  return typeof sender === 'string' && isCommit && typeof hasChanges === 'boolean'
}

function isKeptVersion(value: unknown): boolean {
  const {
    id,
    content,
    fingerprint = '',
    origin,
    lacks,
    differences,
    machines = [],
    needs,
  } = Object(value)
  return (
    [[id, content, fingerprint], lacks, differences, machines].every(isStringList) &&
    (needs === undefined || isSettings(needs)) &&
    (origin === undefined || isOrigin(origin))
  )
}
