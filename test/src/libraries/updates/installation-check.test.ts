/** A deploy compares its folder with what the machines were installed with. */

import t from 'tap'
import { createSite } from '../../../support/deploy.ts'

t.test('a version without the file of a program is refused before any trial', async (t) => {
  const site = await createSite([])
  await site.on('a', { installation: { name: 'app', programs: ['main', 'dist/a.js'] } })
  t.match((await site.deploy('one')).message, /a runs app\/dist\/a.js, .* build the project/)
  await site.deploy({ main: 'two', 'dist/a.js': '' })
  t.same(site.tried, ['a two'])
})

t.test('a folder of another name is refused, unless another machine may take it', async (t) => {
  const site = await createSite([])
  await site.on('a', { installation: { name: 'shop', programs: ['main'] }, accept: () => false })
  t.match((await site.deploy('one')).message, /run shop, and not app/)
  t.match((await site.deploy('one', { name: 'shop' })).message, /rename the folder app to shop/)
  await site.on('b')
  await site.deploy('two')
  t.same(site.tried, ['b two'])
})

t.test('the caller sees the facts as of the last update, and can refuse', async (t) => {
  const site = await createSite([])
  const installation = { name: 'app', packageNames: ['old'] }
  await site.on('a', { installation })
  installation.packageNames = ['new']
  await site.deploy('one')
  const onInstallation = ({ packageNames }, peer): never => {
    throw new Error(`${peer.name} has ${packageNames}`)
  }
  t.equal((await site.deploy('two', { onInstallation })).message, 'a has new')
  t.same(site.tried, ['a one'])
})
