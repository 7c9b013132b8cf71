// Spells the commands that a message advises the user to type.

import { basename, dirname, relative } from 'node:path'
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

/**
 * The command that the user can type to run `lyre` again. `npx lyre` works only where the package
 * is installed, not in a checkout.
 */
export function ownCommand(): string {
  const [, main = ''] = process.argv
  const { npm_config_user_agent: agent = '' } = process.env
  if (/[\\/]node_modules[\\/]/.test(main)) return lyreCommandOf(agent.replace(/\/.*/, ''))
  return basename(main) === 'lyre' ? 'lyre' : `node ${relative(process.cwd(), main)}`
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
