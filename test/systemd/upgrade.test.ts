/** A project moves to this version of Lyre, while its machines still have the newest release. */

import { chmodSync, cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { ownFiles } from '../../src/fleet/installer/lyre-package-files.ts'
import { buildRelease, NEWEST_RELEASE } from '../interop/release.ts'
import { write } from '../package/project.ts'
import {
  allRun,
  DEPLOY,
  endsWith,
  INSTALL,
  laptop,
  pis,
  SECURE,
  STATUS,
  writeVersion,
} from './site.ts'

const installed = join(laptop.project, 'node_modules/lyre')
const current = join(laptop.home, 'current-lyre')

/** Does what npm would, because Lyre refuses to send a package that differs from the lock file. */
function lockInstalledVersion(): void {
  const { version } = JSON.parse(laptop.read('node_modules/lyre/package.json'))
  const lock = JSON.parse(laptop.read('package-lock.json'))
  lock.packages['node_modules/lyre'].version = version
  write(laptop.project, { 'package-lock.json': JSON.stringify(lock) })
}

t.test('the newest release installs the machines', async (t) => {
  renameSync(installed, current)
  // The build of a release has no declarations, so the project's tsc cannot check types.
  const tsconfig = laptop.read('tsconfig.json').replace('"strict"', '"noCheck": true, "strict"')
  write(laptop.project, { 'tsconfig.json': tsconfig })
  for (const [name, path] of ownFiles(buildRelease(NEWEST_RELEASE)))
    cpSync(path, join(installed, name))
  chmodSync(join(installed, 'dist/src/cli/main.js'), 0o755)
  lockInstalledVersion()

  await Promise.all(pis.map((pi) => pi.startFresh()))
  writeVersion('former')
  await endsWith(t, laptop.type(SECURE), 0)
  await endsWith(t, laptop.type(INSTALL), 0)
  await allRun(t, 'former')
})

t.test('their updaters take a deploy of this version, and go back', async (t) => {
  rmSync(installed, { recursive: true })
  renameSync(current, installed)
  lockInstalledVersion()
  writeVersion('deployed')
  await endsWith(t, laptop.type(DEPLOY), 0)
  await allRun(t, 'deployed')

  await endsWith(t, laptop.type('npx lyre deploy --back'), 0)
  await allRun(t, 'former')
})

t.test('they roll a broken version back', async (t) => {
  writeVersion('broken', "throw new Error('the heater is on fire')\n")
  t.match(await endsWith(t, laptop.type(DEPLOY), 1), 'Error: the heater is on fire')
  await allRun(t, 'former')
})

t.test('this version installs them again', async (t) => {
  writeVersion('installed')
  await endsWith(t, laptop.type(INSTALL), 0)
  await allRun(t, 'installed')
  await endsWith(t, laptop.type(STATUS), 0)
})
