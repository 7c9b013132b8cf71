/** Files, updates and stops report no secret that LYRE_SECRETS names as the reason of a failure. */

import t from 'tap'
import { hideOwnSecrets } from '../../../src/base/secret-redaction.ts'
import { fleetOf } from '../../../src/libraries/files/fleet-status-publisher.ts'
import { offers, publish } from '../../../src/libraries/files/index.ts'
import { Scope } from '../../../src/libraries/kit.ts'
import { RolloutStatus } from '../../../src/libraries/updates/machine/rollout-status.ts'
import { tryOnce } from '../../../src/libraries/updates/machine/trial-and-health-check.ts'
import { startNodes } from '../../support/simulation.ts'

const PASSWORD = 'Secr3t!&x'
const ERROR = new Error(`${PASSWORD} is wrong`)
const HIDDEN = '$PASSWORD is wrong'

t.beforeEach(() => hideOwnSecrets({ LYRE_SECRETS: 'TOKEN, PASSWORD', PASSWORD }))
t.afterEach(() => hideOwnSecrets({}))

t.test('a failed offer hides the secret in its warning, and from the publisher', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'ada' }, { name: 'bob' })
  const [ada, bob] = nodes
  const warnings: string[] = []
  bob.on('warning', ({ text }) => warnings.push(text))
  offers(bob, 'G', () => Promise.reject(ERROR))
  simulation.disk(ada).writeFile('/app/main.js', 'one')
  const shared = await simulation.runUntil(publish(ada, 'G', ['/app']))
  await simulation.run(2_000)
  t.same(warnings, [`app: ${HIDDEN}`])

  const [{ key }] = ada.ownValues()
  fleetOf(bob).announce(key, { state: 'failed', id: shared.id, reason: ERROR.message })
  await simulation.run(2_000)
  t.equal(shared.fleet[0]?.failure?.reason, HIDDEN)
})

t.test('a failed trial or update hides the secret from the deploy', async (t) => {
  const { nodes } = await startNodes(t, {})
  const context = { scope: new Scope(nodes[0]), options: { trial: () => Promise.reject(ERROR) } }
  t.same(await tryOnce(context, 'trial', {}), { reason: HIDDEN })

  const status = new RolloutStatus({ failed: [] })
  status.handleOffer('mark')
  status.handleUpdate('mark', { state: 'failed', error: ERROR }, true)
  t.equal(status.answerIn({ failed: [] })?.reason, HIDDEN)
})

t.test('a failed hook of a stop hides the secret in its warning', async (t) => {
  const { simulation, nodes } = await startNodes(t, {})
  const warnings: string[] = []
  nodes[0].on('warning', ({ text }) => warnings.push(text)).beforeStop(() => Promise.reject(ERROR))
  await simulation.runUntil(nodes[0].stop())
  t.same(warnings, [`a hook of beforeStop() failed: ${HIDDEN}`])
})
