/** Power cuts during a first `lyre install`. */

import t from 'tap'
import { checkCuts } from './cuts.ts'
import {
  allRun,
  cutWhen,
  endsWith,
  fromGuide,
  INSTALL,
  laptop,
  nodeOf,
  pi1,
  pi2,
  pis,
  SECURE,
  writeVersion,
} from './site.ts'

t.test('install fails for a machine that loses its power, and sets up the other', async (t) => {
  await Promise.all(pis.map((pi) => pi.startFresh()))
  writeVersion('first')
  await endsWith(t, laptop.type(SECURE), 0)
  const typed = laptop.type(INSTALL)
  const [disks] = await Promise.all([
    pi2.freezeDuring(typed),
    cutWhen(pi1, typed, '[ -e /opt/lyre/app ]'),
  ])
  const output = await endsWith(t, typed, 1)
  t.match(output, /pi-1: .*Run the same command again/)
  t.match(output, /pi-2: ok/)
  await t.test('no cut of a first installation needs a repair', (t) => checkCuts(t, laptop, disks))
})

t.test('the same command finishes the one, and installs over the other', async (t) => {
  writeVersion('second')
  await endsWith(t, laptop.type(INSTALL), 0)
  await allRun(t, 'second')
})

t.test('the user can run lyre status on each machine', async (t) => {
  const status = fromGuide(/(?<=On\sthe\sPi,\s`)lyre status/)
  for (const pi of pis) {
    const output = await endsWith(t, laptop.type(`ssh ${pi.name}.local ${status}`), 0)
    t.match(output, nodeOf(pi))
  }
})
