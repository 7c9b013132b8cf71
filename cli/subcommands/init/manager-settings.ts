// Adds the settings without which pnpm or Yarn could not install a new project.

import { join } from 'node:path'
import { disk, saveFile } from '../../../src/index.ts'
import type { VisitHooks } from '../../shared/subcommand-runner.ts'
import { isModernYarn, type PackageManager } from './package-manager.ts'
import { PNPM_SETTINGS, pathFrom, readOptional } from './workspace.ts'

/** From this version on, pnpm fails unless the project has decided about each install script. */
const STRICT_PNPM = 11
/** esbuild works without its script. */
const NO_SCRIPT = 'esbuild: false'
const ALLOW_BUILDS = /^allowBuilds:.*(?:\r?\n(?!\w).*)*/m
const LINKER = 'nodeLinker: node-modules'

interface Target extends VisitHooks {
  readonly root: string
  readonly manager: PackageManager
}

export async function configureManager(target: Target): Promise<void> {
  const { name, major = STRICT_PNPM } = target.manager
  if (name === 'pnpm' && major >= STRICT_PNPM) await configurePnpm(target)
  if (isModernYarn(target.manager)) await configureYarn(target)
}

async function configurePnpm({ root, manager, print }: Target): Promise<void> {
  const file = join(manager.top, PNPM_SETTINGS)
  const text = readOptional(file)
  const [section] = ALLOW_BUILDS.exec(text) ?? []
  if (/[\s'"{,]esbuild['"]?:/.test(section ?? '')) return
  if (/^dangerouslyAllowAllBuilds: *true/m.test(text)) return

  const whole = section === undefined ? withLine(text, 'allowBuilds:') : text
  await saveFile(disk, file, whole.replace(ALLOW_BUILDS, withEsbuild))
  print(`added ${NO_SCRIPT} to allowBuilds in ${pathFrom(root, file)}`)
}

function withEsbuild(section: string): string {
  if (/^allowBuilds:\s*\{/.test(section)) return section.replace('{', `{ ${NO_SCRIPT},`)
  const [indent = '\n  '] = /\r?\n +(?=[^\s#])/.exec(section) ?? []
  return section.replace(/.*/, (line) => line + indent + NO_SCRIPT)
}

async function configureYarn({ root, manager, print, warn }: Target): Promise<void> {
  const file = join(manager.top, '.yarnrc.yml')
  const text = readOptional(file)
  const [, linker] = /^nodeLinker: *['"]?([\w-]+)/m.exec(text) ?? []
  if (linker === undefined && manager.top === root) {
    await saveFile(disk, file, withLine(text, LINKER))
    print(`added ${LINKER} to .yarnrc.yml`)
  } else if ((linker ?? 'pnp') === 'pnp') {
    warn(
      "programs and machines need node_modules, which Plug'n'Play does not write: run yarn config set nodeLinker node-modules, and then yarn install",
    )
  }
}

function withLine(text: string, line: string): string {
  return `${text}${text === '' || text.endsWith('\n') ? '' : '\n'}${line}\n`
}
