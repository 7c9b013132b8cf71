import t from 'tap'
import { areInterchangeable, readFacts, readInstallation } from '../../../protocol/updates/facts.ts'
import { missedSettings } from '../../../protocol/updates/settings-differences.ts'

const pump = { name: 'pump', command: 'c1', variables: { LIMIT: 'd1', PIN: '' } }
const wanted = { programs: ['pump.js'], services: [pump], settings: { root: 'false' } }
const missed = (changes, machine = 'pi') =>
  missedSettings({ needs: { pi: wanted } }, machine, { ...wanted, ...changes })
const withPump = (changes) => ({ services: [{ ...pump, ...changes }] })

t.test('facts.md 4.1: each other setting holds a version back', async (t) => {
  t.same(missed({}), [])
  t.same(missed(withPump({ name: 'fan' })), ['lacks the program pump', 'still runs fan'])
  t.same(missed(withPump({ command: 'c2' })), ['has another command for pump'])
  t.same(missed(withPump({ variables: { OLD: 'd' } })), [
    'lacks the secret PIN for pump',
    'lacks the variable LIMIT',
    'still sets OLD',
  ])
  t.same(missed(withPump({ variables: { LIMIT: 'd2', PIN: '' } })), ['has another value for LIMIT'])
  t.same(missed({ settings: { root: 'true' } }), ['has another value for "root"'])
})

t.test('facts.md 4.1: a machine that the version does not name takes it', async (t) => {
  t.same(missed({ services: [] }, 'constructor'), [])
  t.same(missedSettings({}, 'pi', wanted), [])
})

t.test('facts.md 4.2: what cannot be compared holds nothing back', async (t) => {
  t.same(missed({ services: undefined }), [])
  t.same(missed({ settings: {} }), [])
  t.same(missed(withPump({ variables: { ...pump.variables, LYRE_PORT: 'd' } })), [])
  t.same(missed({ ...withPump({ name: '', command: '' }), settings: { root: 'true' } }), [])
})

t.test('facts.md 1.3: malformed needs and origins are ignored', async (t) => {
  const facts = { needs: { pi: wanted }, origin: { sender: 'a', commit: 'f'.repeat(40) } }
  t.same(readFacts(facts), facts)
  t.same(readFacts({ needs: { pi: {} }, origin: { sender: 'a', commit: '--help' } }), {})

  const kept = { id: '1', content: 'c', lacks: [], differences: [] }
  t.ok(readInstallation({ name: 'app', versions: [kept] }).versions)
  t.notOk(readInstallation({ name: 'app', versions: [{ ...kept, origin: 1 }] }).versions)
})

t.test('facts.md 4.3: versions that differ only in their needs stand for each other', async (t) => {
  t.ok(areInterchangeable({ needs: { pi: wanted } }, { needs: {} }))
  t.notOk(areInterchangeable({ needs: { pi: wanted } }, {}))
})
