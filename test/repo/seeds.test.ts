/** How random scenarios choose their seeds, and report one that fails. */

import t from 'tap'
import { wholeList } from '../support/list-patterns.ts'
import { chooseSeeds, playSeeds } from '../support/seeds.ts'

t.test('LYRE_SEEDS replaces the sample by a range, or by one seed', async (t) => {
  t.same(chooseSeeds(3, ''), [1, 2, 3])
  t.same(chooseSeeds(3, '7'), [7])
  t.same(chooseSeeds(3, '202612290900..202612290901'), [202612290900, 202612290901])
  for (const wrong of ['1-5', '5..1', '1..', 'all', '9'.repeat(20)]) {
    t.throws(() => chooseSeeds(3, wrong), /LYRE_SEEDS has to be/, wrong)
  }
})

t.test('a seed that fails names the command that repeats it, and the others go on', async (t) => {
  const told = []
  const tell = (...args) => told.push(args)
  const outcomes = [[], ['a is lost'], new Error('b is lost'), { text: 'c is lost' }, undefined]
  await playSeeds({ pass: tell, fail: tell }, [0, 1, 2, 3, 4], async (seed) => {
    if (outcomes[seed] instanceof Error) throw outcomes[seed]
    return outcomes[seed]
  })
  t.match(
    told,
    wholeList([
      [/^seed 0$/],
      [/LYRE_SEEDS=1 node --import tsx test/, { wrong: ['a is lost'] }],
      [/LYRE_SEEDS=2 /, { wrong: [/b is lost/] }],
      [/LYRE_SEEDS=3 /, { wrong: [/c is lost/] }],
      [/^seed 4$/],
    ]),
  )
})
