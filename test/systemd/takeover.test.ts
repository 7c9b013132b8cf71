/** A project file takes over a machine that 0.5.0 has installed with flags. */

import { cpSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { ownFiles } from '../../src/fleet/installer/lyre-package-files.ts'
import { buildRelease } from '../interop/release.ts'
import { write } from '../package/project.ts'
import {
  allRun,
  cutTrial,
  DEPLOY,
  endsWith,
  INSTALL,
  laptop,
  pi1,
  pis,
  STATUS,
  writeVersion,
} from './site.ts'

const FORMER_PROGRAM = `import { startLyre } from 'lyre'
const lyre = await startLyre({ name: 'pi-1/sensor', want: [] })
lyre.set('version', 'former')
`

/** A line of a program that notes its start in its state folder. */
function noting(version: string): string {
  return `await (await import('node:fs/promises')).appendFile(process.env.LYRE_STATE + '/starts', '${version} ')\n`
}

t.test('0.5.0 installs a machine, as its guide says', async (t) => {
  const release = buildRelease('54404f15')
  const former = join(laptop.home, 'former')
  for (const [name, path] of ownFiles(release))
    cpSync(path, join(former, 'node_modules/lyre', name))
  write(former, {
    'package.json': '{ "dependencies": { "lyre": "0.5.0" } }',
    'app/main.mjs': FORMER_PROGRAM + noting('former'),
  })

  await Promise.all(pis.map((pi) => pi.startFresh()))
  const lyre = 'cd ../former && node node_modules/lyre/dist/src/cli/main.js'
  await endsWith(t, laptop.type(`${lyre} secure`), 0)
  await endsWith(t, laptop.type(`${lyre} install pi-1.local --app app`), 0)
  await allRun(t, 'former', [pi1])
})

t.test('the project takes it over with its name, state and key, and adds a machine', async (t) => {
  writeVersion('first', noting('first'))
  t.match(await endsWith(t, laptop.type(INSTALL), 0), 'pi-1: keep the keys')
  await allRun(t, 'first')
  t.match((await pi1.run('cat /var/lib/app/starts')).stdout, /former first/)
  await endsWith(t, laptop.type(STATUS), 0)
})

t.test('a broken version is rolled back, although the power fails during its trial', async (t) => {
  writeVersion('broken', "throw new Error('the heater is on fire')\n")
  const typed = laptop.type(DEPLOY)
  await cutTrial(typed, 'broken')
  t.match(await endsWith(t, typed, 1), 'Error: the heater is on fire')
  await allRun(t, 'first')
})
