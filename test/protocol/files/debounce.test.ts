/** When changed files are offered. */

import t from 'tap'
import { ChangeDebouncer, UNFINISHED, UNSTABLE } from '../../../protocol/files/debounce.ts'

t.test('a version waits until all entries have rested (files.md 6.1)', async (t) => {
  const changes = new ChangeDebouncer()
  t.notOk(changes.isDue(0))
  changes.handleChange('a', '1', 0)
  changes.handleChange('b', '1', 1_000)
  changes.handleChange('b', '1', 2_000)
  t.same([changes.isDue(2_999), changes.handleScan(2_999)], [false, false])
  t.same([changes.versionOf('a'), changes.versionOf('b')], [undefined, '1'])
  t.same([changes.isDue(3_000), changes.handleScan(3_000), changes.isEmpty], [true, true, true])
  changes.handleOffered()
  t.notOk(changes.isDue(100_000))
})

t.test('an entry without a rest holds up nothing until it rests (files.md 6.2)', async (t) => {
  const changes = new ChangeDebouncer()
  for (let now = 0; now <= 8_000; now += 1_000) {
    t.notOk(changes.isDue(now))
    changes.handleChange('log', `${now}`, now)
  }
  t.ok(changes.isDue(8_000) && changes.handleScan(8_000))
  t.same([...changes.unstableReasons(8_000)], [['log', UNSTABLE]])
  changes.handleOffered()
  changes.handleChange('log', 'more', 9_000)
  changes.handleUnstable('other', 9_000)
  t.same([changes.isDue(10_999), changes.isDue(11_000)], [false, true])
  t.ok(changes.handleScan(11_000) && changes.isEmpty)
})

t.test('ever new entries hold up a version for a minute (files.md 6.2)', async (t) => {
  const changes = new ChangeDebouncer()
  for (let now = 0; now < 60_000; now += 1_000) changes.handleChange(`${now}`, '1', now)
  t.same([changes.isDue(59_999), changes.isDue(60_000)], [false, true])
  t.ok(changes.handleScan(60_000))
  t.same([...changes.unstableReasons(60_000).keys()], ['59000'])
})

t.test(
  'a file that is new or grows fast is unfinished, but not for ever (files.md 6.3)',
  async (t) => {
    const changes = new ChangeDebouncer()
    const sizes = { log: [9e9, 9e9 + 500], copy: [0, 9e9], over: [9e9, 5, 8e9], new: [0, 1] }
    for (const [name, [former, ...later]] of Object.entries(sizes)) {
      changes.handleSizes(name, 0, 0)
      changes.handleUnstable(name, 0)
      for (const bytes of later) changes.handleSizes(name, former, bytes)
    }
    const reasonsAt = (now) => [...changes.unstableReasons(now).values()]
    t.same(reasonsAt(1_000), [UNSTABLE, UNFINISHED, UNFINISHED, UNFINISHED])
    t.same(reasonsAt(1_800_999), [UNSTABLE, UNFINISHED, UNFINISHED, UNSTABLE])
    t.same(reasonsAt(1_801_000), [UNSTABLE, UNSTABLE, UNSTABLE, UNSTABLE])
  },
)
