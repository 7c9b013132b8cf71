import t from 'tap'
import { lookAtGroup } from '../../../src/fleet/laptop/network-look.ts'
import { checkFleet } from '../../../src/fleet/plan/fleet-check.ts'
import { createSite } from '../../support/deploy.ts'
import { wholeList } from '../../support/list-patterns.ts'

async function check(site, changes) {
  const lyre = await site.laptop()
  const newcomer = { app: 'app', group: 'G', isGroupNamed: false, names: new Set(), ...changes }
  const checking = lookAtGroup({ lyre }, newcomer, 60_000).then((seen) =>
    checkFleet(seen, newcomer),
  )
  const result = await site.simulation.runUntil(checking.catch((error) => error))
  await site.simulation.runUntil(lyre.stop())
  return result
}

t.test('a machine joins a fleet with a deploy only if the user names its group', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.deploy('one')
  t.match(await check(site), {
    message: /nothing is installed.* G has a deploy of app \(on a, b\).*add --group G/s,
  })
  t.match(await check(site, { isGroupNamed: true }), wholeList([/^the group G .* run lyre deploy/]))
  t.same(await check(site, { group: 'H' }), [])
  t.same(await check(site, { app: 'door', isGroupNamed: true }), [])
})

t.test('machines of earlier runs in the default group cause a warning', async (t) => {
  const site = await createSite(['a', 'b'])
  t.match(
    await check(site, { names: new Set(['a']) }),
    wholeList([/^it shares the group G with b,/]),
  )
  t.same(await check(site, { names: new Set(['a', 'b']) }), [])
})

t.test('a machine that has not answered is named, because it may have a deploy', async (t) => {
  const site = await createSite(['a', 'b'])
  await site.simulation.run(5_000)
  site.off('b')
  t.match(
    await check(site, { names: new Set(['a']) }),
    wholeList([/^no deploy of app was found in the group G, but .* no answer from b$/]),
  )
})
