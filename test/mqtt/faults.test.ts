/** A sample of `npm run soak -- mqtt`. */

import t from 'tap'
import { mqttSoak } from '../../tools/soak/mqtt.ts'
import { freePort } from '../support/nodes.ts'

t.test(
  'after floods, cuts and restarts, the broker and both sites have the true state',
  async (t) => {
    const beaconPorts = [await freePort(), await freePort()] as const
    const { differences } = await mqttSoak({ seed: 7, beaconPorts, calmMsMax: 120_000 })
    t.same(differences, [])
  },
)
