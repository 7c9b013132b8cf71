/** Which SD cards `install --replace` takes for copies, and when it asks. */

import t from 'tap'
import { confirmCopies } from '../../../src/fleet/laptop/questions.ts'
import { recognizeCard, withoutCopies } from '../../../src/fleet/plan/copied-cards.ts'

const entry = { name: 'b', programs: [{ secrets: ['PIN'] }] }
const project = { machines: [{ name: 'a' }, entry] }
const b = { name: 'b', host: 'b.local', described: { project, machine: entry } }
const devices = ['a', 'b', 'tablet'].map((name) => ({ name, id: `key of ${name}` }))

const cardOf = (owner, order: object = { replace: true }, machine: object = b) =>
  recognizeCard(order, { devices }, machine, {
    keys: { device: `key of ${owner}` },
    addresses: ['10.0.0.2'],
    activeVersion: 'old',
    settings: { programs: [{ name: 'pump' }], secrets: Object.entries({ PIN: '1', TOKEN: '2' }) },
  })
const updater = (address, id = 'old') => ({
  peer: { name: 'a', endpoint: `tcp://${address}:1` },
  versions: [{ id }],
})

t.test('a copy keeps only the secrets that the new programs name', async (t) => {
  const { copyOf, findings } = cardOf('a')
  t.equal(copyOf, 'a')
  t.same([findings.settings.programs, findings.settings.secrets], [undefined, [['PIN', '1']]])
})

t.test('no other card is a copy', async (t) => {
  t.notOk(cardOf('b').copyOf, 'a restored backup')
  t.notOk(cardOf('tablet').copyOf, 'a device outside the project')
  t.notOk(cardOf('stranger').copyOf, 'a card of another network')
  t.notOk(cardOf('a', {}).copyOf, 'without --replace')
  t.notOk(cardOf('a', { replace: true }, { name: 'b' }).copyOf, 'without a project')
})

t.test('the updater of a copy does not speak for the original', async (t) => {
  for (const original of [updater('10.0.0.1'), updater('10.0.0.2', 'new')])
    t.same(withoutCopies([original, updater('10.0.0.2')], [cardOf('a')]), [original])
})

t.test('the user is asked unless the original answers elsewhere', async (t) => {
  const machines = [{ machine: b, ...cardOf('a') }]
  const operator = { warn() {}, consent: (action) => Promise.reject(new Error(action)) }
  const confirm = (...updaters) =>
    confirmCopies(operator, { machines, installations: withoutCopies(updaters, machines) })
  await t.resolves(confirm(updater('10.0.0.1')))
  await t.rejects(confirm(updater('10.0.0.2')), /state of a aside there, and make it b/)
  await t.rejects(confirm(), /aside/)
})
