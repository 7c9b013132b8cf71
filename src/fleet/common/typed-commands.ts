// Spells the commands that a message advises the user to type.

import { existsSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import type { Project } from '../../project/model.ts'

const LYRE_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['pnpm', 'pnpm lyre'],
  ['yarn', 'yarn lyre'],
  ['bun', 'bun run lyre'],
])

/** How a package manager runs the Lyre of a project. npx refuses some projects of the others. */
export function lyreCommandOf(manager: string): string {
  return LYRE_COMMANDS.get(manager) ?? 'npx lyre'
}

/** How this process was started. */
interface Launch {
  readonly main: string
  /** The package manager that has started it, such as `npm/11.0.0`. Empty if there is none. */
  readonly agent: string
  readonly folder: string
}

function ownLaunch(): Launch {
  const [, main = ''] = process.argv
  const { npm_config_user_agent: agent = '' } = process.env
  return { main, agent, folder: process.cwd() }
}

/**
 * The command that the user can type to run `lyre` again. It is `npx lyre` only in a project that
 * has Lyre, because elsewhere npx would download somebody else's package of that name.
 */
export function ownCommand({ main, agent, folder }: Launch = ownLaunch()): string {
  if (/[\\/]node_modules[\\/]/.test(main)) {
    const manager = agent.replace(/\/.*/, '')
    if (LYRE_COMMANDS.has(manager) || hasLyre(folder)) return lyreCommandOf(manager)
    if (manager === '') return 'lyre'
  }
  return basename(main) === 'lyre' ? 'lyre' : `node ${relative(folder, main)}`
}

function hasLyre(folder: string): boolean {
  if (existsSync(join(folder, 'node_modules/lyre'))) return true
  return dirname(folder) !== folder && hasLyre(dirname(folder))
}

/** A command for the user to type. It names the file unless that is the usual one. */
export function commandFor({ file }: Project, ...words: readonly string[]): string {
  const path = relative('.', file)
  const isUsual = basename(path) === 'lyre.jsonc' && /^[./\\]+$/.test(dirname(path))
  const all = isUsual ? words : [...words, '--project', path]
  return `${ownCommand()} ${all.map(typedWord).join(' ')}`
}

export function shellWord(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}

/** A word of a command for the user to type, with quotes only if it needs them. */
export function typedWord(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : shellWord(word)
}
