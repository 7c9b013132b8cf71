// Tells the files of a page from those of programs, so that editing the page restarts nothing.

import { statSync } from 'node:fs'
import { basename, dirname, resolve, sep } from 'node:path'
import { parseArgs } from 'node:util'
import { linkedPackagesOf } from '../../../src/project/linked-packages.ts'
import type { Project } from '../../../src/project/model.ts'
import { type Sources, scanSources } from './source-files.ts'

const VITE_CONFIG = /^vite\.config\.[cm]?[jt]s$/
/** Node.js cannot import these files. */
const FOR_BROWSERS = /\.([jt]sx|vue|svelte|html|s?css|svg)$/
const SCRIPT = /\.[cm]?[jt]s$/

/** The first page that a program of the project serves with `lyre web --app`. */
export function pageOf({ programs, app }: Project): string | undefined {
  for (const { kind, command, env } of programs) {
    if (kind !== 'lyre' || command[0] !== 'web') continue
    const options = { app: { type: 'string' } } as const
    const { values } = parseArgs({ args: [...command], options, strict: false })
    const page = values.app ?? env.get('LYRE_WEB_APP')
    if (typeof page === 'string') return resolve(app, page)
  }
  return undefined
}

/**
 * Describes what the programs run after a build. They need a restart only if it changes.
 * @returns undefined if the project has no page, so that each edit restarts them.
 */
export function fingerprintPrograms(project: Project, sources: Sources): object | undefined {
  const { root, app, build, programs } = project
  const configs = [...sources.keys()].filter((path) => VITE_CONFIG.test(basename(path)))
  const pages = configs.map(dirname).concat(pageOf(project) ?? [])
  if (pages.length === 0) return undefined

  const entries = programs.map(({ command }) => resolve(app, command[0] ?? ''))
  const pageOnly = pages.filter((page) => !entries.some((entry) => isInside(entry, page)))
  // The output shows whether a script belongs to a program, to the page or to both.
  const hasOutput = build !== undefined && app !== root
  const output = hasOutput ? scanSources({ ...project, root: app }) : []
  const linked = linkedPackagesOf(root)
  const isCompiled = (path: string): boolean =>
    hasOutput && SCRIPT.test(path) && !linked.some((folder) => isInside(path, folder))
  const inputs = [...sources].filter(([path]) => !FOR_BROWSERS.test(path) && !isCompiled(path))
  const files = [...inputs, ...output]
    .filter(([path]) => !pageOnly.some((page) => isInside(path, page)))
    .map(([path, { hash }]) => `${path} ${hash}`)

  // A build that replaces the folder leaves the programs without a working directory.
  return { files: new Set(files), folder: statSync(app, { throwIfNoEntry: false })?.ino }
}

function isInside(path: string, folder: string): boolean {
  return (path + sep).startsWith(folder + sep)
}
