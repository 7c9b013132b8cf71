/** Which node the form for a call means, while nodes come and go. */

import t from 'tap'
import { CallForm } from '../../web/page/operations/call-form.ts'

/** Each node is its name and a digit, which together are its uuid. */
function targetsOf(form, ...uuids) {
  const nodes = uuids.map((uuid) => ({ uuid, name: uuid.slice(0, -1), methods: ['on'] }))
  return form.settle([{ name: 'pump', nodes }]).targets.map(({ uuid }) => uuid)
}

t.test(
  'the form keeps its node when others come, waits for it, and follows its restart',
  async (t) => {
    const form = new CallForm()
    t.same(targetsOf(form, 'south1'), ['south1'])
    t.same(targetsOf(form, 'north1', 'south1'), ['south1'])
    t.same(targetsOf(form, 'north1'), [])
    t.same(targetsOf(form, 'north1', 'south2'), ['south2'])
  },
)

t.test('the form does not take a twin for a restart', async (t) => {
  const form = new CallForm()
  t.same(targetsOf(form, 'pi1', 'pi2'), ['pi1'])
  t.same(targetsOf(form, 'pi2'), [])
})
