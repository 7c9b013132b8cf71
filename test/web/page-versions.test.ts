import t from 'tap'
import { PageVersions } from '../../web/server/http/page-versions.ts'

t.test('the version of a page follows the content of its served files', async (t) => {
  const page = () => ({ 'index.html': 'one', assets: { 'part.js': 'one' } })
  const root = t.testdir({
    first: page(),
    same: {
      ...page(),
      data: { 'camera.jpg': '' },
      '.hidden': '',
      db: t.fixture('symlink', '../first'),
    },
    changed: { ...page(), assets: { 'part.js': 'two' } },
    building: { assets: {} },
  })
  const of = (name) => new PageVersions(`${root}/${name}`).ofApp()
  t.equal(await of('same'), await of('first'))
  t.not(await of('changed'), await of('first'))
  t.equal(await of('building'), '')
})
