/** The guide's usual way, with a key for each device, and power cuts during its deploys. */

import t from 'tap'
import { playEndings } from '../support/unit-endings.ts'
import {
  allRun,
  cutTrial,
  DEPLOY,
  editProject,
  endsWith,
  fromGuide,
  INSTALL,
  laptop,
  pi1,
  pis,
  STATUS,
  writeVersion,
} from './site.ts'

t.test('one command creates the keys, and installs both machines', async (t) => {
  await Promise.all(pis.map((pi) => pi.startFresh()))
  writeVersion('first')
  t.match(await endsWith(t, laptop.type(INSTALL), 0), 'Write this recovery key on paper')
  await allRun(t, 'first')
})

t.test('a deploy succeeds, although the power fails during its trial', async (t) => {
  // The program would crash if it could not write its data.
  const writes = "await (await import('node:fs/promises')).appendFile('starts.txt', 'second')\n"
  writeVersion('second', writes)
  editProject('"build":', '"data": ["starts.txt"], "build":')
  const typed = laptop.type(DEPLOY)
  await cutTrial(typed, 'second')
  await endsWith(t, typed, 0)
  await allRun(t, 'second')
})

t.test('--back returns to the version before, although the power fails', async (t) => {
  const typed = laptop.type(fromGuide(/^npx lyre deploy --back.*/m))
  await cutTrial(typed, 'first')
  await endsWith(t, typed, 0)
  await allRun(t, 'first')
  await endsWith(t, laptop.type(STATUS), 0)
})

t.test('systemd gives each end and stop the state that its stand-in gives', async (t) => {
  await playEndings(t, async (line) => (await pi1.run(line)).stdout)
})
