/**
 * Empty projects with the packed package installed. `.ci/run package` has built the package,
 * and package.json beside this file lists the tools.
 */

import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Test } from 'tap'
import { NODE_EXTRA_CA_CERTS } from '../support/plain-children.mjs'

/** The root of the checkout. */
export const ROOT = fileURLToPath(new URL('../..', import.meta.url))
/**
 * Long enough for an emulated processor on a busy machine, and for the files that CI runs at the
 * lowest priority.
 */
export const TIMEOUT_MS = 1_200_000

/** The output of conversation.cjs. */
export const SPOKEN = '{"said":["hello","hello yourself"],"mdns":true,"error":true}'

/** The exit code and the output of a program. */
export type Ended = { readonly code: number; readonly stdout: string; readonly stderr: string }

/** A folder that is removed after the test. */
export function temporaryFolder(t: Pick<Test, 'teardown'>): string {
  const folder = mkdtempSync(join(tmpdir(), 'lyre-package-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/**
 * Runs a program to its end, without the variable by which npm would take this checkout for its
 * project.
 */
export async function runProgram(
  folder: string,
  program: string,
  args: readonly string[],
): Promise<Ended> {
  const { npm_config_local_prefix: _, ...inherited } = process.env
  const env = program === 'npm' ? { ...inherited, NODE_EXTRA_CA_CERTS } : inherited
  const options = { cwd: folder, env, timeout: TIMEOUT_MS, maxBuffer: 2 ** 26 }
  return promisify(execFile)(program, args, options).then(
    (said) => ({ code: 0, ...said }),
    ({ code, stdout = '', stderr }) => ({ code, stdout, stderr }),
  )
}

/**
 * Runs a program that has to succeed.
 * @returns its standard output.
 */
export async function succeed(
  folder: string,
  program: string,
  args: readonly string[],
): Promise<string> {
  const { code, stdout, stderr } = await runProgram(folder, program, args)
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} ended with ${code}: ${stderr}`)
  return stdout
}

/**
 * Packs the build, unless `.ci/run` has done so and set `LYRE_TARBALL`.
 * @returns the path of the tarball.
 */
export async function pack(t: Pick<Test, 'teardown'>): Promise<string> {
  const { LYRE_TARBALL } = process.env
  if (LYRE_TARBALL) return LYRE_TARBALL
  const folder = temporaryFolder(t)
  const args = ['pack', '--ignore-scripts', '--json', '--pack-destination', folder]
  // npm 12 prints the name of the package first.
  const [packed] = Object.values(JSON.parse(await succeed(ROOT, 'npm', args))) as [
    { filename: string },
  ]
  return join(folder, packed.filename)
}

/** An empty project of that type with these files and the installed tarball. */
export async function createProject(
  t: Pick<Test, 'teardown'>,
  type: 'commonjs' | 'module',
  files: Readonly<Record<string, string>>,
): Promise<string> {
  const tarball = await pack(t)
  const folder = temporaryFolder(t)
  write(folder, {
    'package.json': JSON.stringify({ name: 'empty', private: true, type }),
    ...files,
  })
  const quiet = ['--no-audit', '--no-fund', '--prefer-offline']
  await succeed(folder, 'npm', ['install', '--ignore-scripts', ...quiet, tarball])
  return folder
}

/** Writes files below a folder. */
export function write(folder: string, files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
}

/** The path of a file of a tool. */
export function tool(path: string): string {
  const found = fileURLToPath(new URL(`node_modules/${path}`, import.meta.url))
  if (!existsSync(found)) throw new Error('npm ci --prefix test/package installs what this needs')
  return found
}
