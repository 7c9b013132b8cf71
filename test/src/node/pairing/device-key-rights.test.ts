/**
 * A service that reads the network key through its group can still start after its machine has
 * become a device.
 */

import { chmodSync, readdirSync, statSync } from 'node:fs'
import t from 'tap'
import { createNetworkKey, openPairing, pairWith, saveNetworkKey } from '../../../../src/index.ts'
import { initDevices } from '../../../../src/libraries/devices/index.ts'
import { freePort } from '../../../support/nodes.ts'
import { NEEDS_MODES } from '../../../support/platform.ts'

t.test(
  'those who read the network key can read the device key and the list',
  NEEDS_MODES,
  async (t) => {
    const folder = t.testdir()
    const umask = process.umask(0o077)
    t.teardown(() => void process.umask(umask))
    const laptop = `${folder}/laptop.key`
    const pi = `${folder}/pi.key`
    const key = await createNetworkKey()
    for (const path of [laptop, pi]) {
      saveNetworkKey(path, key)
      chmodSync(path, 0o640)
    }
    await initDevices({ networkKey: laptop, name: 'laptop' })
    const network = { interface: '127.0.0.1', beaconPort: await freePort() }
    const pairing = await openPairing({ networkKey: laptop, as: 'pi', ...network })
    await Promise.all([pairing.done, pairWith(pairing.code, { saveTo: pi, ...network })])
    const modeOf = (path: string) => statSync(path).mode & 0o777
    for (const path of [laptop, pi]) {
      const list = `${path}.device-list`
      const paths = [`${path}.device`, list, `${list}/${readdirSync(list)[0]}`]
      t.strictSame(paths.map(modeOf), [0o640, 0o755, 0o644], path)
    }
  },
)
