/** The file of facts in a version, and the live value of an installation. */

import t from 'tap'
import { utf8 } from '../../../protocol/base/bytes.ts'
import { machineKey, readMachine } from '../../../protocol/files/machine-status.ts'
import {
  decodeFacts,
  encodeFacts,
  groupOfInstallation,
  installationKey,
  readInstallation,
} from '../../../protocol/updates/facts.ts'
import { innerName, isEnvFile, isKeptFile } from '../../../protocol/updates/project-files.ts'

t.test('only a version with facts has the file (facts.md 1.1, facts.md 1.2)', async (t) => {
  t.equal(encodeFacts({}), undefined)
  t.equal(encodeFacts({ exclude: [] }), undefined)
  t.equal(encodeFacts({ exclude: ['.env'] }), '{"exclude":[".env"]}\n')
})

t.test('a reader ignores what it does not understand (facts.md 1.3)', async (t) => {
  t.strictSame(decodeFacts(utf8('{"exclude":[".env"],"later":1}')), { exclude: ['.env'] })
  for (const text of ['', 'null', '[]', '{"exclude":[1]}', '['.repeat(5_000)]) {
    t.strictSame(decodeFacts(utf8(text)), {})
  }
})

t.test('a machine lists the facts that it obeys', async (t) => {
  const value = { series: '0'.repeat(32), name: 'app', obeys: ['exclude', 1] }
  t.same(readMachine(value)?.obeys, ['exclude'])
})

t.test('an installation has a key of its own, and needs a name (facts.md 2.1)', async (t) => {
  t.equal(groupOfInstallation(installationKey(1, 'G')), 'G')
  t.equal(groupOfInstallation(machineKey(1, 'G')), undefined)
  t.equal(readInstallation({ exclude: [] }), undefined)
  t.strictSame(readInstallation({ name: 'app', exclude: '.env', later: 1 }), { name: 'app' })
})

t.test('a machine names at most 16 .env files', async (t) => {
  const value = { series: '0'.repeat(32), name: 'app', keptFiles: [1, ...Array(20).fill('a/.env')] }
  t.same(readMachine(value)?.keptFiles, Array(16).fill('a/.env'))
})

t.test('variants of .env count, but templates and those of packages do not', async (t) => {
  const names = ['.env', 'web/.env.local', '.env.example', '.envrc', 'node_modules/a/.env']
  const found = names.map((name) => `app/${name}`).filter(isEnvFile)
  t.same(found.map(innerName), ['.env', 'web/.env.local'])
})

t.test('a .env and the ignored files are kept files', async (t) => {
  const kept = ['app/.env', 'app/a', 'app/b'].filter((name) => isKeptFile(name, new Set(['a'])))
  t.same(kept, ['app/.env', 'app/a'])
})

t.test('malformed services and settings are ignored (facts.md 2.1)', async (t) => {
  const service = { name: 'pump', command: '', variables: { BED: '' } }
  const facts = { name: 'app', services: [service], settings: { root: 'false' } }
  t.strictSame(readInstallation(facts), facts)
  for (const bad of [null, { ...service, variables: { BED: 1 } }])
    t.strictSame(readInstallation({ name: 'app', services: [bad], settings: bad }), { name: 'app' })
})
