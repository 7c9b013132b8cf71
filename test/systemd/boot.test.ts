/** The first boot, from which the machines of all other files go on. */

import t from 'tap'
import { newFolder } from '../support/folders.ts'
import { createLan } from './lan.ts'
import { Pi } from './pi.ts'

t.test('two fresh machines boot, with their clocks in the past', async (t) => {
  const lan = createLan(t, newFolder(t))
  const pi2 = new Pi(lan, 2)
  const pis = [new Pi(lan, 1), pi2]
  await Promise.all(pis.map((pi) => pi.startFresh()))
  for (const pi of pis) {
    const { stdout } = await pi.run('date +%s')
    t.ok(Number.parseInt(stdout, 10) < Date.now() / 1_000 - 3_600, pi.name)
  }
  const { stdout } = await pi2.run('command -v node || sudo -n true || echo neither', 'owner')
  t.equal(stdout, 'neither\n', 'pi-2 has no node on its path, and its sudo needs a password')
})
