// Finds and runs the package manager of a new project.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { lyreCommandOf } from '../../../src/fleet/common/typed-commands.ts'
import { readPackageJson } from '../../../src/project/package-json.ts'
import type { ProcessIo } from '../../shared/process-io.ts'
import { readManifest } from './manifest.ts'
import { PNPM_SETTINGS, pathFrom, workspaceOf } from './workspace.ts'

export interface PackageManager {
  readonly name: string
  /** Its major version, if that is known. */
  readonly major: number | undefined
  /** The folder with the lock file: that of the workspace, or the project's own. */
  readonly top: string
  /** The command that installs new packages, also if the variable CI is set. */
  readonly install: string
  /** The commands that install it in CI, and then the packages of the lock file. */
  readonly installInCi: readonly string[]
  /** The command that runs the project's Lyre. */
  readonly lyre: string
}

/** The files that reveal each package manager. */
const MARKS: ReadonlyMap<string, readonly string[]> = new Map([
  ['pnpm', ['pnpm-lock.yaml', PNPM_SETTINGS]],
  ['yarn', ['yarn.lock', '.yarnrc.yml']],
  ['bun', ['bun.lock', 'bun.lockb']],
  ['npm', ['package-lock.json']],
])
const VERSION_TIMEOUT_MS = 10_000

/** package.json decides, then the lock file, and then the package manager that has started Lyre. */
export function findPackageManager(root: string, { variables }: ProcessIo): PackageManager {
  const top = workspaceOf(root)
  const manifest = readManifest(join(top, 'package.json'))
  const [engine] = [manifest?.devEngines?.packageManager].flat()
  const { npm_config_user_agent: agent = '' } = variables
  const marked = [...MARKS].filter(([, files]) => files.some((one) => existsSync(join(top, one))))
  const candidates = [
    String(manifest?.packageManager).split('@'),
    [engine?.name, engine?.version],
    ...marked.map(([name]) => [name]),
    agent.split('/'),
  ]
  const [name = 'npm', stated] = candidates.find(([one = '']) => MARKS.has(one)) ?? []

  const [digits] = /\d+/.exec(stated ?? findVersion(name, top, variables)) ?? []
  const major = digits === undefined ? undefined : Number(digits)
  return {
    name,
    major,
    top,
    lyre: lyreCommandOf(name),
    ...installCommandsOf(name, major, pathFrom(root, top)),
  }
}

/** From version 2 on, Yarn has other flags and settings. */
export function isModernYarn({ name, major = 1 }: Pick<PackageManager, 'name' | 'major'>): boolean {
  return name === 'yarn' && major > 1
}

function findVersion(name: string, cwd: string, env: ProcessIo['variables']): string {
  if (name === 'npm') return ''
  const options = { cwd, env, shell: true, encoding: 'utf8', timeout: VERSION_TIMEOUT_MS } as const
  const { status, stdout } = spawnSync(`${name} --version`, options)
  return status === 0 ? stdout : ''
}

function installCommandsOf(
  name: string,
  major: number | undefined,
  pathToTop: string,
): Pick<PackageManager, 'install' | 'installInCi'> {
  if (name === 'npm') return { install: 'npm install', installInCi: ['npm ci'] }
  if (isModernYarn({ name, major })) {
    return {
      install: 'yarn install --no-immutable',
      installInCi: ['corepack enable', 'yarn install --immutable'],
    }
  }

  // Yarn 1 finds the packed Lyre only from the top of a workspace.
  const command = name === 'yarn' && pathToTop !== '.' ? `yarn --cwd ${pathToTop}` : name
  return {
    install: name === 'pnpm' ? 'pnpm install --no-frozen-lockfile' : `${command} install`,
    installInCi: [
      `npm install --global ${name}@${major ?? 'latest'}`,
      `${command} install --frozen-lockfile`,
    ],
  }
}

/**
 * Packs the running Lyre into the project, because no registry has it.
 * @returns its range for package.json.
 */
export async function packLyreInto(root: string, lyre: string, io: ProcessIo): Promise<string> {
  const name = `lyre-${readPackageJson(lyre)?.version}.tgz`
  // The path travels in a variable, so that no shell has to quote it.
  const variables = { ...io.variables, npm_config_pack_destination: root }
  const command = 'npm pack --ignore-scripts --loglevel error'
  if (existsSync(join(root, name)) || (await succeeds(command, lyre, { ...io, variables }))) {
    return `file:${name}`
  }
  throw new Error(`npm could not pack Lyre: run npm install PATH/${name}, and then lyre init again`)
}

/** Shows the command's output on standard error. Windows finds npm only through a shell. */
export async function succeeds(command: string, cwd: string, io: ProcessIo): Promise<boolean> {
  const { variables: env, signal, errors } = io
  const child = spawn(command, { cwd, env, signal, shell: true, stdio: ['ignore', 'pipe', 'pipe'] })
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').pipe(errors, { end: false })
  }
  const [code] = await once(child, 'close').catch(() => [])
  return code === 0
}
