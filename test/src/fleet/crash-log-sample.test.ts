/** The updater reads the crashes that a release has counted. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { CrashLog } from '../../../src/fleet/updater/crash-log.ts'

const SAMPLE = readFileSync(new URL('../../fixtures/samples/crash-log', import.meta.url), 'utf8')
const LAST_CRASH_AT = 1_767_226_096_018

t.test('the crashes keep their versions, counts, places and ages after a reboot', async (t) => {
  const files = new Map([['/opt/lyre/.install/app/crashes.json', SAMPLE]])
  const installed = {
    app: 'app',
    settings: { programs: [{ name: 'heater' }, { name: 'sensor' }] },
    machine: { read: (path: string) => files.get(path) },
  }
  const clock = { bootId: () => 'later', uptime: () => 1_000, wall: () => LAST_CRASH_AT + 60_000 }
  const log = new CrashLog(installed as never, clock)

  t.hasStrict(log.of('heater'), [
    { version: '3f9a1c07', count: 2, location: 'lib/heater.js:7' },
    { version: 'b26e54d8', count: 1, location: 'lib/relay.js:12' },
  ])
  t.same(
    log.of('sensor').map((crashes) => log.ageMsOf(crashes)),
    [60_000],
  )
})
