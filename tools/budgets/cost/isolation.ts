// Runs child.ts so that its counts depend on nothing but the build: not on the path of the
// checkout, the variables of the caller, the interfaces of the machine, or other nodes on it.

import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { Refusal } from '../part.ts'
import type { Figures } from '../sheet.ts'
import type { MeterName } from './meters.ts'

const NODE_FLAGS = [
  // No threads and no chance.
  '--predictable',
  '--random-seed=1',
  '--hash-seed=1',
  // No collection of old objects that falls into one run and not into another, whatever memory the
  // machine has.
  '--predictable-gc-schedule',
  '--no-incremental-marking',
  '--initial-old-space-size=512',
  '--max-old-space-size=2048',
  '--expose-gc',
  // Modules keep the paths of the links.
  '--preserve-symlinks',
  '--preserve-symlinks-main',
]
/** Some machines have IPv6 switched off, so all of them run without it. */
const LOOPBACK_UP = 'ip link set lo up && { ip -6 address flush dev lo 2>/dev/null || true; }'
const { PATH } = process.env
const ENV = { PATH: `${PATH}:/usr/sbin:/sbin` }
/** Ends a build that waits for ever. It is long, because the machine may be busy. */
const TIMEOUT_MS = 1_500_000

/**
 * Calls `use` with a folder that has links to the build and to this tool. The paths in it always
 * have the same length.
 */
export function withFolder<Result>(build: string, use: (folder: string) => Result): Result {
  const folder = mkdtempSync('/tmp/lyre-cost-')
  try {
    symlinkSync(build, `${folder}/build`)
    symlinkSync(fileURLToPath(new URL('..', import.meta.url)), `${folder}/tool`)
    writeFileSync(`${folder}/package.json`, '{ "type": "module" }')
    return use(folder)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** @param wrapper a command that runs Node.js. */
export function runMeter(folder: string, meter: MeterName, wrapper: string[] = []): Figures {
  // V8 does not count all calls from optimized code.
  const flags = meter === 'calls' ? [...NODE_FLAGS, '--no-opt'] : NODE_FLAGS
  const node = [
    process.execPath,
    ...flags,
    `${folder}/tool/cost/child.js`,
    meter,
    `${folder}/build`,
  ]
  const shell = ['sh', '-c', `${LOOPBACK_UP} && exec "$@"`, 'sh', ...wrapper, ...node]
  const { status, stdout, stderr, error } = spawnSync('unshare', [...namespaceFlags(), ...shell], {
    cwd: folder,
    env: ENV,
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  })
  if (status !== 0) throw new Error(`the measured process has failed: ${error ?? ''}\n${stderr}`)
  return JSON.parse(stdout)
}

/** Root needs no user namespace. Other users become root in one, if the system allows that. */
function namespaceFlags(): string[] {
  let problem = ''
  for (const flags of [['--net'], ['--map-root-user', '--net']]) {
    const trial = spawnSync('unshare', [...flags, 'sh', '-c', LOOPBACK_UP], { env: ENV })
    if (trial.status === 0) return flags
    problem = String(trial.error ?? trial.stderr).trim()
  }
  throw new Refusal(
    `Counting needs a network namespace, and got none: ${problem}\nInstall util-linux and iproute2, and run as root or allow user namespaces.`,
  )
}
