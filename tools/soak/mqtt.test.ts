/** A sample of `npm run soak -- mqtt`. It needs mosquitto, and runs with test/mqtt/. */

import t from 'tap'
import { freePort } from '../../test/support/nodes.ts'
import { mqttSoak } from './mqtt.ts'

t.test(
  'after floods, cuts and restarts, the broker and both sites have the true state',
  async (t) => {
    const beaconPorts = [await freePort(), await freePort()] as const
    const { differences } = await mqttSoak({ seed: 7, beaconPorts, calmMsMax: 120_000 })
    t.same(differences, [])
  },
)
