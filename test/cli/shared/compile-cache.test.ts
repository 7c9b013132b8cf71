import { chmodSync, existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { cacheFolderOf } from '../../../cli/shared/compile-cache.ts'

function homeOf(t, mode, files = {}) {
  const home = t.testdir(files)
  chmodSync(home, mode)
  return home
}

t.test('compiled code is kept in a folder of the user', async (t) => {
  const HOME = homeOf(t, 0o755)
  t.equal(cacheFolderOf({ HOME }), join(HOME, '.cache', 'lyre'))
  t.equal(cacheFolderOf({ HOME, XDG_CACHE_HOME: join(HOME, 'own') }), join(HOME, 'own', 'lyre'))
})

t.test(
  'no cache is used where others can write',
  { skip: process.platform === 'win32' },
  async (t) => {
    const HOME = homeOf(t, 0o777)
    t.equal(cacheFolderOf({ HOME }), undefined)
    t.notOk(existsSync(join(HOME, '.cache')))

    chmodSync(HOME, 0o755)
    mkdirSync(join(HOME, '.cache', 'lyre'), { recursive: true })
    chmodSync(join(HOME, '.cache', 'lyre'), 0o777)
    t.equal(cacheFolderOf({ HOME }), undefined)
  },
)

t.test('a folder that cannot be created is no error', async (t) => {
  t.equal(cacheFolderOf({ HOME: homeOf(t, 0o755, { '.cache': 'a file' }) }), undefined)
  t.equal(cacheFolderOf({}), undefined)
})
