// The table of the settings that a machine has for all its programs. It drives the check of the
// project file, its schema, the defaults, the printed plan and the comparison with a machine.

import { posix } from 'node:path'
import { formatSize } from '../base/sizes.ts'
import { UsageError } from '../errors.ts'
import { APPS } from './machine-paths.ts'
import {
  parseCapability,
  parseLine,
  parseMemoryMax,
  parseRestartBlocked,
} from './setting-parsers.ts'
import { boolean, described, list, parsed, type Shape, string } from './shapes.ts'

interface Row<Value> {
  /** Its name in the project file, and in the facts that a machine announces. */
  readonly key: string
  /** The text that editors show. */
  readonly description: string
  readonly shape: Shape<Value>
  /** Its value on a machine that has not saved it, as after an earlier release. */
  readonly unset: NoInfer<Value>
  /** What a machine saves if the project file lacks the setting. Undefined: nothing. */
  readonly byDefault: NoInfer<Value> | undefined
  /** The text by which two values are compared. All peers can read it. */
  announce(value: Value): string
  /** The step that `lyre install` prints, unless the value is that of `unset`. */
  describe(value: Value): string
}

const row = <Value>(given: Row<Value>): Row<Value> => given
const announceSet = (items: readonly string[]): string => items.toSorted().join()
const text = parsed(string, parseLine, { minLength: 1 })

/** By their names in the model and in `settings.json`. */
const TABLE = {
  isRoot: row({
    key: 'root',
    description: 'run the programs as root',
    shape: boolean,
    unset: false,
    byDefault: false,
    announce: String,
    describe: () => 'run the programs as root',
  }),

  capabilities: row<readonly string[]>({
    key: 'capabilities',
    description: 'capabilities of Linux for the programs, such as CAP_NET_RAW',
    shape: parsed(list(parsed(text, parseCapability)), (names) => names.flat()),
    unset: [],
    byDefault: [],
    announce: announceSet,
    describe: (names) => `allow ${names.join(', ')}`,
  }),

  writable: row<readonly string[]>({
    key: 'writable',
    description: 'folders outside the application that programs may write, such as /mnt/usb',
    shape: list(parsed(text, parseOuterFolder)),
    unset: [],
    byDefault: undefined,
    announce: announceSet,
    describe: (folders) => `let the programs write in ${folders.join(', ')}`,
  }),

  restartBlockedMs: row({
    key: 'restartBlocked',
    description: 'restart a program that is blocked this long, or off (default 2m)',
    shape: parsed(text, parseRestartBlocked),
    unset: 0,
    byDefault: 120_000,
    announce: String,
    describe: (ms) => `restart a program that has a node and is blocked for ${ms / 1_000} s`,
  }),

  memoryBytesMax: row<number | 'auto'>({
    key: 'memoryMax',
    description: 'restart a program that uses more, such as 200M, or off (default auto)',
    shape: parsed(text, (size) => (size === 'auto' ? size : parseMemoryMax(size))),
    unset: 0,
    byDefault: 'auto',
    announce: String,
    describe: (bytes) =>
      bytes === 'auto'
        ? "restart a program that is about to use up the machine's memory"
        : `restart a program that uses more than ${formatSize(bytes)}`,
  }),
}

type Name = keyof typeof TABLE

/** A value for each setting of the table. */
export type EffectiveSettings = { readonly [Key in Name]: (typeof TABLE)[Key]['unset'] }

/** The settings of the table, as far as a machine has saved them. */
export type MachineSettings = { readonly [Key in Name]?: EffectiveSettings[Key] | undefined }

const ROWS = Object.entries(TABLE) as readonly [Name, Row<unknown>][]

/** The shapes of the settings, by their keys in the project file. */
export function machineShapes(): Record<never, Shape<unknown>> {
  return Object.fromEntries(ROWS.map(([, one]) => [one.key, described(one.description, one.shape)]))
}

/** @param fields what the project file states for a machine. */
export function readMachineSettings(fields: Readonly<Record<string, unknown>>): MachineSettings {
  return Object.fromEntries(ROWS.map(([name, one]) => [name, fields[one.key] ?? one.byDefault]))
}

/** Leaves out all fields that the table lacks. */
export function pickMachineSettings(settings: MachineSettings): MachineSettings {
  return Object.fromEntries(ROWS.map(([name]) => [name, settings[name]]))
}

export function effectiveSettingsOf(settings: MachineSettings): EffectiveSettings {
  const entries = ROWS.map(([name, { unset }]) => [name, settings[name] ?? unset])
  return Object.fromEntries(entries) as EffectiveSettings
}

/** What a machine tells its peers, by the keys of the project file. */
export function announceSettings(settings: MachineSettings): Record<string, string> {
  return Object.fromEntries(
    ROWS.map(([name, one]) => [one.key, one.announce(settings[name] ?? one.unset)]),
  )
}

/** The steps that `lyre install` prints. */
export function describeSettings(settings: MachineSettings): string[] {
  const announced = announceSettings(settings)
  return ROWS.flatMap(([name, one]) =>
    announced[one.key] === one.announce(one.unset) ? [] : one.describe(settings[name]),
  )
}

/** @throws UsageError unless a unit can open this folder for a program. */
function parseOuterFolder(path: string): string {
  const folder = posix.resolve('/', path)
  const isIn = (top: string): boolean => `${folder}/`.startsWith(`${top}/`)
  if (!path.startsWith('/') || folder === '/' || /[*?"\\]/.test(path))
    throw new UsageError(
      'it has to be the absolute path of one folder on the machine, such as /mnt/usb',
    )
  if (isIn(APPS)) throw new UsageError('name a folder of the application in "data"')
  if (isIn('/tmp') || isIn('/var/tmp'))
    throw new UsageError('each program has a /tmp of its own: choose a folder outside it')
  return folder
}
