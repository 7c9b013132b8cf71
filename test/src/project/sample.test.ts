/** The project file of a release keeps its meaning. */

import { existsSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { updateCopies } from '../../../src/project/included-copies.ts'
import { readProject } from '../../../src/project/read.ts'
import { newFolder } from '../../support/folders.ts'
import { unpackSample } from '../../support/listed-files.ts'

const ROOT = fileURLToPath(new URL('../../fixtures/samples/project', import.meta.url))

/** The model with objects in place of its maps. */
function readSample() {
  const plain = (_: string, value: unknown): unknown =>
    value instanceof Map ? Object.fromEntries(value) : value
  return JSON.parse(JSON.stringify(readProject(join(ROOT, 'lyre.jsonc')), plain))
}

t.test('the settings of the application and its network are read', async (t) => {
  const project = readSample()
  t.ok(project.exclude.includes('*.csv'))
  t.hasStrict(project, {
    name: 'shop',
    build: 'tsc',
    app: join(ROOT, 'out'),
    include: ['camera.py'],
    data: ['orders'],
    group: 'SHOPS',
    probationMs: 45_000,
    network: {
      LYRE_PORT: '5675',
      LYRE_CONNECT: '127.0.0.1:5671,127.0.0.2:5671',
      LYRE_GOSSIP_CONNECT: '127.0.0.1:5672',
      LYRE_BEACON_INTERVAL: '2s',
      LYRE_MDNS: '1',
      LYRE_SCAN: '0',
      LYRE_IPV6: '1',
      LYRE_LOG_LEVEL: 'debug',
      LYRE_ALLOW_VOLATILE: '1',
    },
    keyFile: join(ROOT, 'keys/shop.key'),
    mocks: [
      { original: 'gpio', replacement: join(ROOT, 'out/mocks/gpio.js') },
      { original: join(ROOT, 'out/lock.js'), replacement: join(ROOT, 'out/mocks/lock.js') },
    ],
    roles: { tab: { call: ['door.open'] }, 'key-only': { join: ['*'] } },
  })
  t.strictSame(project.roles.everyone, {})
})

t.test('the programs are read with their rights', async (t) => {
  t.hasStrict(readSample().programs, [
    {
      kind: 'run',
      command: ['door.js', '--label', 'front door'],
      role: 'shop@door',
      may: {
        call: ['camera.*'],
        serve: ['door'],
        set: ['open'],
        shout: ['ALARMS'],
        append: ['visits'],
        keep: ['pictures'],
        write: ['cards/*'],
        lead: ['guard'],
        share: ['REPORTS'],
        update: ['SIGNS'],
        bind: ['bell'],
        connect: ['till'],
      },
      nodes: ['front-door'],
      env: { PIN: '17' },
      secrets: ['TOKEN'],
    },
    { kind: 'lyre', command: ['pipe', '--', 'python3', 'camera.py'] },
  ])
})

t.test('one machine has its own settings, and the other has the defaults', async (t) => {
  t.hasStrict(readSample().machines, [
    {
      name: 'front',
      ssh: 'owner@front.example',
      programs: [{ name: 'door' }],
      env: { TOWN: 'Köln', FLOOR: '1' },
      roles: ['entrance'],
      capabilities: ['CAP_SYS_TIME'],
      isRoot: false,
      restartBlockedMs: 0,
      memoryBytesMax: 'auto',
    },
    {
      name: 'back',
      ssh: 'back.local',
      programs: [{ name: 'camera' }],
      env: { TOWN: 'Köln' },
      capabilities: ['CAP_NET_RAW'],
      isRoot: true,
      restartBlockedMs: 60_000,
      memoryBytesMax: 200 * 2 ** 20,
    },
  ])
})

t.test('the writable folders and the tolerated errors are read', async (t) => {
  const { machines, tolerate } = readProject(join(ROOT, '../project-writable/lyre.jsonc'))
  t.same(tolerate, ['card unreadable', 'feed-behind'])
  t.same(
    machines.map(({ writable }) => writable),
    [['/mnt/usb', '/srv/pictures'], ['/mnt/backup']],
  )
})

t.test('a recorded copy is deleted when the project no longer includes it', async (t) => {
  const root = newFolder(t)
  unpackSample('project-folder.ndjson', root)
  const copy = join(root, 'out/prices.txt')
  // The record needs the exact date, and unpackSample() adds half a millisecond.
  utimesSync(copy, 0, 1_798_700_000)

  updateCopies({ ...readProject(join(root, 'lyre.jsonc')), include: [] })
  t.notOk(existsSync(copy))
})
