// Finds the source files of a project. Polling works alike on all systems, editors and volumes.

import { createHash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { basename, join, resolve, sep } from 'node:path'
import { linkedPackagesOf } from '../../../src/project/linked-packages.ts'
import type { Project } from '../../../src/project/model.ts'
import { listFiles } from '../../../src/project/own-files.ts'
import { DEV_ENV_FILE } from './environment.ts'

const CODE = /\.([cm]?[jt]sx?|vue|svelte|py|sh|rb|lua|go|rs|c|cc|cpp|h|java|proto)$/
const SETTINGS = /^(package|tsconfig.*)\.json$/
/** These need no restart, but a build may have to bundle them. */
const PAGE = /\.(html|s?css|svg)$/
const JSON_IMPORT = /(?<=(?:from|require|import)[ (]{1,3}['"])\.[^'"\n]+\.json(?=['"])/g
const READ_BYTES_MAX = 2 ** 21

export interface SourceFile {
  /** Changes with each write. */
  readonly stamp: string
  /** Changes with the content. */
  readonly hash: string
  /** The JSON files that it imports. Other JSON is usually the data of a program. */
  readonly imports: readonly string[]
  /** Whether it is of a kind that programs write, such as a page or a script with only data. */
  readonly mayBeOutput: boolean
}

/** Source files by absolute path. */
export type Sources = ReadonlyMap<string, SourceFile>

/** @param before an earlier result, whose unchanged files are not read again. */
export function scanSources(project: Project, before: Sources = new Map()): Sources {
  const { root, app, build, file } = project
  const included = project.include.map((path) => resolve(root, path))
  const data = project.data.map((path) => resolve(app, path))
  const isSource = (path: string): boolean =>
    CODE.test(path) ||
    SETTINGS.test(basename(path)) ||
    (build !== undefined && PAGE.test(path)) ||
    included.some((one) => path === one || path.startsWith(one + sep))

  const folders = new Set([root, ...(build === undefined ? [app] : []), ...linkedPackagesOf(root)])
  const found = [...folders].flatMap((folder) => listFiles(folder, [app, ...data]))
  const paths = new Set([file, join(root, DEV_ENV_FILE), ...found.filter(isSource)])
  const sources = new Map<string, SourceFile>()
  for (const path of paths) {
    const source = readSource(path, before.get(path))
    if (source === undefined) continue
    sources.set(path, source)
    for (const imported of source.imports) if (found.includes(imported)) paths.add(imported)
  }
  return sources
}

/** The paths that were added or removed, or that differ in a field. */
export function differences(before: Sources, after: Sources, field: 'stamp' | 'hash'): string[] {
  const paths = new Set([...before.keys(), ...after.keys()])
  return [...paths].filter((path) => before.get(path)?.[field] !== after.get(path)?.[field])
}

/** @returns undefined if the file is missing or unreadable. */
function readSource(path: string, before: SourceFile | undefined): SourceFile | undefined {
  try {
    const stats = statSync(path)
    const stamp = `${stats.ctimeMs} ${stats.mtimeMs} ${stats.size}`
    if (stamp === before?.stamp) return before

    const text =
      stats.isFile() && stats.size <= READ_BYTES_MAX ? readFileSync(path, 'latin1') : stamp
    const isCode = path.endsWith('.js')
      ? /\b(import|require|exports?)\b/.test(text)
      : CODE.test(path)
    return {
      stamp,
      hash: createHash('sha256').update(text).digest('hex'),
      imports: (text.match(JSON_IMPORT) ?? []).map((name) => resolve(path, '..', name)),
      mayBeOutput: !isCode && !path.endsWith('.jsonc') && basename(path) !== DEV_ENV_FILE,
    }
  } catch {
    return undefined
  }
}
