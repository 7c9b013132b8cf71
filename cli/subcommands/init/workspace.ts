// Finds the workspace that a new project belongs to.

import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, posix, relative, sep } from 'node:path'
import { readManifest } from './manifest.ts'

export const PNPM_SETTINGS = 'pnpm-workspace.yaml'

/** The value of `packages`, up to the next key. */
const PNPM_PACKAGES = /^packages:(.*(?:\r?\n(?!\w).*)*)/m
const YAML_WORD = /"[^"]*"|'[^']*'|[^\s,[\]]+/g

/** The top folder of the workspace that lists this project, or else the project's own folder. */
export function workspaceOf(root: string): string {
  return foldersAbove(root).find((folder) => isMember(folder, root)) ?? root
}

/** The top folder of the git repository, or else the folder itself. */
export function repositoryOf(folder: string): string {
  return [folder, ...foldersAbove(folder)].find((one) => existsSync(join(one, '.git'))) ?? folder
}

/** A relative path with forward slashes, which is `.` for the same folder. */
export function pathFrom(folder: string, target: string): string {
  return relative(folder, target).replaceAll(sep, '/') || '.'
}

/** @returns an empty string if the file is absent. */
export function readOptional(file: string): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : ''
}

function isMember(top: string, root: string): boolean {
  const path = `${pathFrom(top, root)}/`
  const matching = patternsOf(top).filter((one) => globOf(one.replace(/^!/, '')).test(path))
  return matching.length > 0 && !matching.some((one) => one.startsWith('!'))
}

function patternsOf(folder: string): string[] {
  try {
    const [, list] = PNPM_PACKAGES.exec(readOptional(join(folder, PNPM_SETTINGS))) ?? []
    const words = list?.replace(/#.*/g, '').match(YAML_WORD)
    if (words) return words.map((word) => word.replace(/^['"]|['"]$/g, ''))

    const workspaces = readManifest(join(folder, 'package.json'))?.workspaces ?? []
    return (Object(workspaces).packages ?? workspaces).map(String)
  } catch {
    // A damaged file in an outer folder may have nothing to do with this project.
    return []
  }
}

/** Matches paths that end with a slash. */
function globOf(pattern: string): RegExp {
  const source = posix
    .join(pattern, '/')
    .replace(/[.+?^$()|[\]\\]/g, '\\$&')
    .replace(/\*\*\/|\*/g, (stars) => (stars === '*' ? '[^/]*' : '(?:.*/)?'))
    .replace(/\{([^}]*)\}/g, (_, names: string) => `(?:${names.replaceAll(',', '|')})`)
  return new RegExp(`^${source}$`)
}

function foldersAbove(folder: string): string[] {
  const parent = dirname(folder)
  return parent === folder ? [] : [parent, ...foldersAbove(parent)]
}
