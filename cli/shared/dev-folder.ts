// Where `lyre dev` keeps the keys and the state of a project, and how nodes reach its network.

import { createHash } from 'node:crypto'
import { readFileSync, realpathSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Project } from '../../src/project/model.ts'

/** The device that owns the list. The dashboard and commands with --dev use its key. */
export const DEV_OWNER = 'lyre-dev'

/** The options of a node in the network of `lyre dev`. */
export interface DevNetwork {
  readonly interface: string
  readonly beaconPort: number
  readonly networkKey: string
}

/** Each project file has a folder, so that two sites of one project can run at once. */
export function devFolderOf({ root, file }: Project): string {
  return join(root, '.lyre', `dev-${basename(file, '.jsonc')}`)
}

/** Only reads the lock, because taking it would stop a `lyre dev` that is just starting. */
export function isDevRunning(project: Project): boolean {
  try {
    const pid = Number.parseInt(readFileSync(join(devFolderOf(project), 'lyre.lock'), 'utf8'), 10)
    return pid > 0 && process.kill(pid, 0)
  } catch {
    return false
  }
}

/** Has a folder for each device, with its keys and the state of its programs. */
export function machinesFolderOf(project: Project): string {
  return join(devFolderOf(project), 'machines')
}

export function devNetworkOf(project: Project, device: string = DEV_OWNER): DevNetwork {
  const file = join(realpathSync.native(project.root), basename(project.file))
  return {
    interface: '127.0.0.1',
    // Systems assign ports from 32,768 on. Projects with the same port still differ in their keys.
    beaconPort: 20_000 + (hashOf(file) % 12_000),
    networkKey: join(machinesFolderOf(project), device, 'network.key'),
  }
}

/** It is the same in each clone, so that the configuration of a proxy can name it. */
export function dashboardPortOf({ name }: Project): number {
  return 5_700 + (hashOf(name) % 200)
}

function hashOf(text: string): number {
  return createHash('sha256').update(text).digest().readUInt32BE()
}
