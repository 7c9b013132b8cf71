// Puts the scripts of injected/ into a project's folder for development, with its mocks.

import { existsSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { DEV_SCRIPTS } from '#built'
import type { Project } from '../../../src/project/model.ts'
import { devFolderOf } from '../../shared/dev-folder.ts'

/**
 * @returns the value of NODE_OPTIONS that loads the script for Node.js.
 */
export function writePreload(project: Project): string {
  const folder = devFolderOf(project)
  const mocks = project.mocks.map(({ kind, original, replacement }) => [
    kind === 'file' ? urlOf(original) : original,
    urlOf(replacement),
  ])

  const files = { ...DEV_SCRIPTS, empty: '', 'mocks.json': JSON.stringify(mocks) }
  mkdirSync(join(folder, 'python'), { recursive: true })
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  return `--require ${JSON.stringify(join(folder, 'preload.cjs'))}`
}

/** Node.js knows a module by its path without links. */
function urlOf(path: string): string {
  return pathToFileURL(existsSync(path) ? realpathSync(path) : path).href
}
