/** The work of a leader that starts lyre.every(), and ends. */

import t from 'tap'
import { whileLeader } from '../../../../src/libraries/leaders/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

const nothing = () => {}

async function warningsOf(t, work) {
  const { simulation, nodes } = await startNodes(
    t,
    { name: 'ada', state: '/state' },
    { name: 'bob' },
  )
  const [lyre] = nodes
  const warnings = []
  lyre.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  const lead = ({ signal }) => work({ lyre, signal, sleep: (ms) => simulation.sleep(ms) })
  void whileLeader(lyre, 'pump', lead, { voters: ['ada'] })
  await simulation.run(60_000)
  return warnings
}

const WRONG = {
  'at once': ({ lyre }) => void lyre.every(1_000, nothing),
  'with the signal of its term': ({ lyre, signal }) => void lyre.every(1_000, nothing, { signal }),
  async 'after an await'({ lyre, sleep }) {
    await sleep(500)
    void lyre.every(1_000, nothing)
  },
}
for (const [name, work] of Object.entries(WRONG)) {
  t.test(`work that starts a loop ${name} and ends gets a warning`, async (t) => {
    const warning = /^loop-unawaited: the work of pump .*forgotten-loops\.test\.ts/
    t.match(await warningsOf(t, work), wholeList([warning]))
  })
}

const CORRECT = {
  'is a short job': () => 42,
  'returns its loop': ({ lyre, signal }) => lyre.every(1_000, nothing, { signal }),
  async 'runs a loop beside a longer job'({ lyre, signal, sleep }) {
    void lyre.every(1_000, nothing, { signal })
    await sleep(5_000)
  },
  'ends its loop itself'({ lyre }) {
    const ending = new AbortController()
    void lyre.every(1_000, nothing, { signal: ending.signal })
    ending.abort()
  },
}
for (const [name, work] of Object.entries(CORRECT)) {
  t.test(`work that ${name} gets no warning`, async (t) => {
    t.strictSame(await warningsOf(t, work), [])
  })
}
