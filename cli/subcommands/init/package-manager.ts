// Runs the package manager of a new project.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { readPackageJson } from '../../../src/project/package-json.ts'
import type { ProcessIo } from '../../shared/process-io.ts'

const LOCK_FILES = [
  { file: 'pnpm-lock.yaml', command: 'pnpm install --no-frozen-lockfile' },
  { file: 'yarn.lock', command: 'yarn install' },
  { file: 'bun.lock', command: 'bun install' },
]

export function installCommandOf(root: string): string {
  return LOCK_FILES.find(({ file }) => existsSync(join(root, file)))?.command ?? 'npm install'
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
