import t from 'tap'
import { isOutsideRange } from '../../../src/project/version-range.ts'

for (const [range, inside, outside] of [
  ['1.10.0', '1.10.0 1.10.0+build', '1.9.0 1.10.1 1.10.0-rc.1'],
  ['^1.9', '1.9.0 1.10.0', '1.8.9 2.0.0'],
  ['^0.2.3', '0.2.4', '0.2.2 0.3.0'],
  ['^0.0.3', '0.0.3', '0.0.4'],
  ['~1.2.3', '1.2.9', '1.2.2 1.3.0'],
  ['1.x', '1.7.0', '0.9.0 2.0.0'],
  ['>= 1.2 <2', '1.2.0', '1.1.0 2.0.0'],
  ['1.2 - 2.3', '1.2.0 2.3.9', '1.1.0 2.4.0'],
  ['^1 || ^3', '1.0.0 3.1.0', '2.0.0'],
  ['^2.0.0-rc.9', '2.0.0-rc.10 2.0.0', '2.0.0-rc.8'],
  ['^1.2.0', '1.5.0-rc.1', '1.2.0-rc.1 2.0.0-rc.1'],
  ['npm:@ada/dates@^2', '2.1.0', '1.0.0'],
]) {
  t.test(`${range} has ${inside}, and lacks ${outside}`, async (t) => {
    const all = `${inside} ${outside}`.split(' ')
    t.same(
      all.filter((version) => isOutsideRange(version, range)),
      outside.split(' '),
    )
  })
}

t.test('no version is outside a tag, a path or a repository', async (t) => {
  for (const range of [
    '',
    '*',
    'latest',
    'file:a-2.0.0.tgz',
    'ada/dates#v2',
    'catalog:',
    'workspace:*',
  ])
    t.notOk(isOutsideRange('1.0.0', range), range)
})
