/** Power cuts during and right after a later `lyre install`. */

import t from 'tap'
import { checkCuts } from './cuts.ts'
import { allRun, endsWith, fromGuide, laptop, pi2, SECURE, writeVersion } from './site.ts'

const INSTALL_ONE = fromGuide(/npx lyre install pi-2$/m)

t.test('one machine of the project is installed alone', async (t) => {
  await pi2.startFresh()
  writeVersion('first')
  await endsWith(t, laptop.type(SECURE), 0)
  await endsWith(t, laptop.type(INSTALL_ONE), 0)
})

t.test('a later installation survives a power cut right after its end', async (t) => {
  writeVersion('second')
  const typed = laptop.type(INSTALL_ONE)
  const disks = await pi2.freezeDuring(typed)
  await pi2.cutPower()
  await endsWith(t, typed, 0)
  await Promise.all([
    pi2.boot(),
    t.test('no cut of a later installation needs a repair', (t) => checkCuts(t, laptop, disks)),
  ])
  await allRun(t, 'second', [pi2])
})

t.test('its program is restarted, and its output is read, without ssh', async (t) => {
  await endsWith(t, laptop.type(fromGuide(/^npx lyre restart.*/m)), 0)
  t.match(await endsWith(t, laptop.type('npx lyre output pi-2'), 0), 'resting')
})
