/** The stand-in for systemctl plays the table that test/systemd/guide.test.ts plays on systemd. */

import t from 'tap'
import { begin, NEEDS_MOUNTS, write } from '../../../support/stand-ins.ts'
import { playEndings } from '../../../support/unit-endings.ts'

t.test('a stopped unit counts as stopped, however its program ends', NEEDS_MOUNTS, async (t) => {
  const { addMachine, on } = await begin(t)
  write(`${addMachine('a', 'a')}/etc/group`, 'lyre:x:900:\n')
  await playEndings(t, async (line) => (await on('a', line)).text)
})
