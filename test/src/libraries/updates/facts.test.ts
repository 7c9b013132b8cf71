/** Facts on their way between a laptop and the machines. */

import t from 'tap'
import type { Lyre } from '../../../../src/index.ts'
import { installationsOf } from '../../../../src/libraries/updates/deploy/installations.ts'
import { oldUpdaterWarnings } from '../../../../src/libraries/updates/deploy/version-facts.ts'
import { createSite } from '../../../support/deploy.ts'
import { wholeList } from '../../../support/list-patterns.ts'

t.test('a version has the facts of its deploy, and never those of its folder', async (t) => {
  const site = await createSite(['a'])
  await site.deploy('one', { facts: { exclude: ['.env'] } })
  t.equal(site.read('a', '.lyre-facts.json'), '{"exclude":[".env"]}\n')
  await site.deploy({ main: 'two', '.lyre-facts.json': '{}' })
  t.same([site.read('a'), site.read('a', '.lyre-facts.json')], ['two', undefined])
  t.match(await site.deploy('three', { facts: { exlude: [] } }), { message: /exlude is unknown/ })
})

t.test('a machine announces its installation before it has a version', async (t) => {
  const site = await createSite(['a'])
  await site.on('b', { installation: { name: 'app', exclude: ['.env'] } })
  await site.simulation.run(5_000)
  const [watcher] = Object.values<Lyre>(site.nodes)
  t.match(
    installationsOf(watcher, 'G', 'app'),
    wholeList([{ peer: { name: 'b' }, exclude: wholeList(['.env']) }]),
  )
  t.same(installationsOf(watcher, 'G', 'other'), [])
})

t.test('a deploy names the updaters that would ignore a fact', async (t) => {
  const machines = [
    { peer: { name: 'old' }, value: {} },
    { peer: { name: 'new' }, value: { obeys: ['exclude'] } },
  ] as never
  t.match(
    oldUpdaterWarnings(machines, { exclude: ['.env'] }),
    wholeList([/updater of old is too old/]),
  )
  t.same(oldUpdaterWarnings(machines, {}), [])
})

t.test('a trial knows of --back, also on a machine that never had that version', async (t) => {
  const site = await createSite(['a'])
  for (const text of ['one', 'two']) await site.deploy(text)
  const trials = []
  await site.on('b', { trial: ({ isBack = false }) => trials.push(`${site.read('b')} ${isBack}`) })
  await site.simulation.run(30_000)
  await site.deploy(undefined)
  t.same(trials, ['two false', 'one true'])
})

t.test('a machine announces the content of its version, whatever its dates', async (t) => {
  const site = await createSite(['a'])
  const options = { installation: { name: 'app' } }
  await site.on('b', options)
  const announced = async () => {
    await site.simulation.run(60_000)
    return installationsOf(site.nodes.a, 'G', 'app')[0].content
  }
  const deploy = async (text: string) => ({
    id: (await site.deploy(text)).id,
    content: await announced(),
  })

  const first = await deploy('one')
  t.not((await deploy('two')).content, first.content)
  const again = await deploy('one')
  t.not(again.id, first.id)
  t.equal(again.content, first.content)

  await site.simulation.runUntil(site.nodes.b.stop())
  await site.on('b', options)
  t.equal(await announced(), first.content, 'also after a restart')
})
