/** A deploy that meets only installed versions still reaches the machines that are off. */

import t from 'tap'
import { machineKey } from '../../../../protocol/files/machine-status.ts'
import { sha256 } from '../../../../src/host/system/hash.ts'
import { createStore } from '../../../../src/libraries/files/file-store.ts'
import { filesOf } from '../../../../src/libraries/files/hub.ts'
import { findOffers, signVersion } from '../../../../src/libraries/files/index.ts'
import { DeployHistory } from '../../../../src/libraries/updates/deploy/deploy-history.ts'
import { installFolder } from '../../../../src/libraries/updates/machine/local-version.ts'
import { APP, createSignedFleet } from '../../../support/signed-updates.ts'

const DAY_MS = 86_400_000

/** Installs a version on pi2, as `lyre install` does, and starts its updater. */
async function install(fleet, builder, former): Promise<void> {
  const pi = fleet.network.node('pi2', { name: 'installer' })
  for (const lyre of [builder, pi]) {
    fleet.simulation.disk(lyre).writeFile('/new/app/main', 'installed')
    for (const path of ['/new/app/main', '/new/app']) await fleet.wait(lyre.disk.utimes(path, 0, 0))
  }
  const { items } = await fleet.wait(findOffers(builder))
  const replaces = items.map(({ metadata }) => metadata)
  const signature = await fleet.wait(signVersion(builder, 'G', '/new/app', { name: APP }))
  await fleet.wait(former.stop())
  await fleet.simulation.run(1_000)

  const tools = { store: createStore(pi.disk, sha256), storage: pi.host.storage }
  const options = { to: '/opt', group: 'G', name: APP, signature, replaces }
  await fleet.wait(installFolder(tools, pi.host.clock, '/new/app', options))
  await fleet.follow('pi2')
  await fleet.simulation.run(2_000)
}

for (const [event, enforce, clockErrorMs] of [
  ['a new card', true, 0],
  ['a new card', true, -DAY_MS],
  ['an installation', true, 0],
  ['an installation', false, -DAY_MS],
] as const) {
  const setting = `enforced: ${enforce}, clock error: ${clockErrorMs} ms`
  t.test(
    `a machine catches up after ${event} of its peer (releases.md 4.4; ${setting})`,
    async (t) => {
      const fleet = await createSignedFleet({ enforce })
      t.teardown(() => fleet.simulation.stop())
      const builder = await fleet.start('builder')
      fleet.simulation.setWallClock(builder, DAY_MS)
      let holder = await fleet.follow('pi1')
      await fleet.wait(fleet.deploy(builder, 'one'))
      if (event === 'an installation') {
        const next = await fleet.follow('pi2')
        await fleet.simulation.run(5_000)
        await fleet.wait(holder.stop())
        await fleet.wait(fleet.deploy(builder, 'two'))
        holder = next
      }
      await install(fleet, builder, holder)

      fleet.simulation.setWallClock(builder, DAY_MS + clockErrorMs)
      await fleet.wait(fleet.deploy(builder, 'last'))
      await fleet.wait(builder.stop())
      await fleet.follow('pi1')
      await fleet.simulation.run(10_000)
      t.same([fleet.read('pi1'), fleet.read('pi2')], ['last', 'last'])
    },
  )
}

t.test('an ancestry without a proof neither raises a deploy nor names later ones', async (t) => {
  const fleet = await createSignedFleet()
  t.teardown(() => fleet.simulation.stop())
  const builder = await fleet.start('builder')
  const hub = filesOf(builder)
  hub.join('G')
  const { say } = await fleet.record()
  const at = 2 ** 50
  const current = { id: 'a'.repeat(64), at: at + 1, files: 0, bytes: 0, pieces: 0 }
  say(machineKey(1, 'G'), {
    series: 'a'.repeat(32),
    name: APP,
    current,
    replaces: { '': at, abcdef01: 9 },
  })
  await fleet.simulation.run(2_000)

  const history = new DeployHistory(hub, 'G', APP)
  const own = { id: 'b'.repeat(64), at: 10 }
  t.same(history.supersede(own), { ...own, replaces: { abcdef01: 9 } })
})
