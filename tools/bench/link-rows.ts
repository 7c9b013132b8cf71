/** The rows of the benchmark `link`, and how their programs are started. */

import { createRequire } from 'node:module'
import { OURS } from './cases.ts'
import {
  argumentsOf,
  type LinkTask,
  type LyreLinkTask,
  optionsFor,
  STYLES,
  type Style,
} from './link-task.ts'
import { programPath, ROOT } from './paths.ts'
import { compile, LIBZMQ, type Library, lyreIn, nameOfLyre, ZENOH } from './trials.ts'

export interface LinkRow {
  readonly name: string
  /** Whether its robot also sets values and makes calls. */
  readonly isLyre: boolean
  command(task: LinkTask): readonly string[]
}

interface Rival {
  readonly name: 'zenoh' | 'libzmq'
  readonly library: Library
  /** How it is set up, for the table. */
  readonly about: string
  /** The arguments of its program after those of the task. */
  readonly settings: readonly string[]
}

const RIVALS = new Map<string, Rival>([
  ['zenoh', { name: 'zenoh', library: ZENOH, about: 'drop', settings: [] }],
  ['libzmq', { name: 'libzmq', library: LIBZMQ, about: 'CONFLATE', settings: [] }],
  [
    'libzmq-sndbuf',
    { name: 'libzmq', library: LIBZMQ, about: 'CONFLATE, SNDBUF', settings: ['32768'] },
  ],
])

export const ROW_NAMES: readonly string[] = [...STYLES, ...RIVALS.keys()]

/**
 * Without names, these are all rows that can be measured, and it prints why others cannot.
 * @param builds the folders of other builds of Lyre.
 * @throws Error if a named rival cannot be measured, or a folder has no build.
 */
export function findRows(
  names: readonly string[] | undefined,
  builds: readonly string[],
): LinkRow[] {
  const isChosen = (name: string): boolean => names?.includes(name) ?? true
  const rows: LinkRow[] = []

  const lyres = [lyreIn(ROOT, OURS), ...builds.map((folder) => lyreIn(folder, nameOfLyre(folder)))]
  for (const style of STYLES.filter(isChosen)) {
    for (const { name, lyre = '' } of lyres) {
      if (hasStyle(lyre, style)) rows.push(rowOfLyre(lyre, name, style))
      else console.log(`left out: ${name} has no policy ${style}`)
    }
  }

  for (const [name, rival] of RIVALS) {
    if (!isChosen(name)) continue
    const found = rowOfRival(rival)
    if (typeof found !== 'string') rows.push(found)
    else if (names === undefined) console.log(`left out: ${found}`)
    else throw new Error(found)
  }
  return rows
}

/** Earlier builds refuse the policy `keep-latest`. */
function hasStyle(entry: string, style: Style): boolean {
  if (style !== 'keep-latest') return true
  const { createLyre, UsageError }: typeof import('lyre') = createRequire(entry)(entry)
  try {
    createLyre({ interface: '127.0.0.1', ...optionsFor(style) })
    return true
  } catch (error) {
    if (error instanceof UsageError) return false
    throw error
  }
}

function rowOfLyre(lyre: string, name: string, style: Style): LinkRow {
  return {
    name: `${name}, ${style}`,
    isLyre: true,
    command(task) {
      const whole: LyreLinkTask = { ...task, lyre, style }
      return [process.execPath, programPath('link-node'), JSON.stringify(whole)]
    },
  }
}

/** @returns the reason if it cannot be measured here. */
function rowOfRival({ name, library, about, settings }: Rival): LinkRow | string {
  const compiled = compile(`link-${name}`, { ...library, flags: [...library.flags, '-pthread'] })
  if (typeof compiled === 'string') return compiled
  return {
    name: `${name} ${compiled.version}, ${about}`,
    isLyre: false,
    command: (task) => [compiled.binary, ...argumentsOf(task), ...settings],
  }
}
