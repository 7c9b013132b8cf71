import t from 'tap'
import { RolloutCrashes } from '../../../../src/libraries/updates/deploy/rollout-crashes.ts'

const machines = (active, count) => [
  {
    peer: { name: 'pi' },
    versions: [{ id: active }],
    runs: [{ program: 'fan', crashes: [{ version: 'new', count }] }],
  },
]

t.test('a version that returns stops its rollout only by a further crash', async (t) => {
  const crashes = new RolloutCrashes('new', machines('old', 2))
  t.equal(crashes.find(machines('new', 2)), undefined)
  t.equal(crashes.find(machines('new', 3)), 'fan has crashed on pi')
})

t.test('a crash loop of the running version stops no deploy of the same files', async (t) => {
  t.equal(new RolloutCrashes('new', machines('new', 2)).find(machines('new', 3)), undefined)
})

t.test('a deploy that is repeated stops again while a machine lacks the version', async (t) => {
  const other = { peer: { name: 'other' }, versions: [{ id: 'old' }] }
  const crashes = new RolloutCrashes('new', [...machines('new', 2), other])
  t.equal(crashes.find([...machines('new', 3), other]), 'fan has crashed on pi')
})
