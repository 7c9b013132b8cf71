/** The platforms of addons, and the facts about native packages. */

import t from 'tap'
import { readFacts, readInstallation } from '../../../protocol/updates/facts.ts'
import { packageNameOf, platformOf, runsOn } from '../../../protocol/updates/native-packages.ts'

const PI = { system: 'linux', processor: 'arm64', abi: '115' }

t.test('the header of an addon names its platform', async (t) => {
  for (const [digits, expected] of [
    [`${'7f454c460201'.padEnd(36, '0')}b700`, { system: 'linux', processor: 'arm64' }],
    ['cffaedfe07000001', { system: 'darwin', processor: 'x64' }],
    ['cafebabe', { system: 'darwin', processor: 'universal' }],
    [`${'4d5a'.padEnd(120, '0')}40000000504500006486`, { system: 'win32', processor: 'x64' }],
    ['7f454c46', undefined],
    ['', undefined],
  ] as const) {
    t.same(platformOf(Buffer.from(digits, 'hex')), expected)
  }
})

t.test('an addon needs its system, its processor, and its Node.js if it names one', async (t) => {
  t.ok(runsOn({ ...PI, abi: undefined }, PI))
  for (const other of [{ system: 'darwin' }, { processor: 'arm' }, { abi: '127' }]) {
    t.notOk(runsOn(PI, { ...PI, ...other }))
  }
})

t.test('a native package cannot name a path outside its folders (facts.md 3.1)', async (t) => {
  const good = { id: '@a/b@1.0.0-rc.1', path: 'node_modules/c/node_modules/@a/b' }
  t.same(readFacts({ native: [good] }), { native: [good] })
  t.equal(packageNameOf(good.id), '@a/b')
  for (const bad of [{ id: '../b@1' }, { path: 'node_modules/..' }, { id: 1 }, { replaces: 1 }]) {
    t.same(readFacts({ native: [{ ...good, ...bad }] }), {})
  }
})

t.test('a malformed platform is ignored', async (t) => {
  t.same(readInstallation({ name: 'a', platform: PI })?.platform, PI)
  t.same(readInstallation({ name: 'a', platform: 'arm' }), { name: 'a' })
})
