/** The stored formats of devices still open. */

import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { toHex } from '../../../../protocol/base/bytes.ts'
import { isGenuine } from '../../../../protocol/devices/list-entries.ts'
import { systemHost } from '../../../../src/host/system/index.ts'
import { createLyre } from '../../../../src/index.ts'
import { devices } from '../../../../src/libraries/devices/index.ts'
import { readInvitation } from '../../../../src/libraries/devices/invitation-file.ts'
import { parseRecoveryKey } from '../../../../src/libraries/devices/recovery-key.ts'
import { signingPairOf } from '../../../../src/node/devices/device-key.ts'
import { OwnDevice } from '../../../../src/node/devices/own-device.ts'
import { findKey } from '../../../../src/node/security/key-file.ts'
import { newFolder } from '../../../support/folders.ts'
import { wholeList } from '../../../support/list-patterns.ts'

t.test('a device key, its list, an invitation and a recovery key of version 1 open', async (t) => {
  const folder = newFolder(t)
  cpSync(new URL('../../../fixtures/samples/devices', import.meta.url), folder, { recursive: true })
  const networkKey = join(folder, 'network')
  t.match(devices(createLyre({ networkKey, interface: '127.0.0.1' })).list(), {
    isEnforced: true,
    devices: wholeList([
      { name: 'door', roles: wholeList(['door']), nodes: wholeList(['front']) },
      { name: 'laptop', roles: wholeList(['owner']) },
    ]),
    roles: wholeList([
      { name: 'door', rules: wholeList([{ right: 'serve', pattern: 'door' }]) },
      { name: 'everyone' },
    ]),
    revoked: wholeList([{ name: 'lost' }]),
  })

  const ciphers = await systemHost.ciphers()
  const device = OwnDevice.find(systemHost, findKey(systemHost, networkKey), undefined) as OwnDevice
  device.prepare(ciphers)
  const { entries, network } = device.list
  t.ok([...entries.values()].every((entry) => isGenuine(device.networkSignatures, entry)))

  t.match(readInvitation(systemHost, join(folder, 'invitation')), {
    network,
    count: 50,
    roles: wholeList(['sensor']),
  })
  const secretKey = parseRecoveryKey(ciphers, readFileSync(join(folder, 'paper'), 'utf8'))
  t.equal(toHex(signingPairOf(ciphers, secretKey).publicKey), network)
})

t.test('a list with a replaced device opens', async (t) => {
  const folder = newFolder(t)
  const sample = new URL('../../../fixtures/samples/devices-replaced', import.meta.url)
  cpSync(sample, folder, { recursive: true })
  const lyre = createLyre({ networkKey: join(folder, 'network'), interface: '127.0.0.1' })
  t.match(devices(lyre).list(), {
    devices: wholeList([{ name: 'door', roles: wholeList(['door']) }, { name: 'laptop' }]),
    revoked: wholeList([{ name: 'door', isReplaced: true }]),
  })
})
