import { resolve } from 'node:path'
import t from 'tap'
import { portableDataPath } from '../../../../cli/subcommands/install/data-paths.ts'

t.test('a data path means the same however it is typed', async (t) => {
  for (const typed of ['a.db', './a.db', 'shop/a.db', 'out/shop/a.db', resolve('out/shop/a.db')]) {
    t.equal(portableDataPath('out/shop', typed), './shop/a.db', typed)
  }
  t.equal(portableDataPath('out/shop', 'conf.d/'), './shop/conf.d/')
})

t.test('a pattern or a path outside the application is refused', async (t) => {
  for (const typed of ['../a.db', '/var/a.db', '.', '', '*.db']) {
    t.throws(() => portableDataPath('out/shop', typed), /one path inside out\/shop/, typed)
  }
})
