/** The loops of lyre.every() that the work of a leader starts. */

import t from 'tap'
import { whileLeader } from '../../../../src/libraries/leaders/index.ts'
import { startNodes } from '../../../support/simulation.ts'

/** Two candidates and a third voter. Each round of a loop is noted with the name of its node. */
async function elect(t, work) {
  const names = ['ada', 'bob', 'eve']
  const { simulation, nodes } = await startNodes(
    t,
    ...names.map((name) => ({ name, state: '/state' })),
  )
  const rounds = []
  const ends = []
  const ending = new AbortController()
  for (const lyre of nodes) {
    const round = () => void rounds.push(lyre.name)
    const lead = ({ signal }) => work({ lyre, signal, round, sleep: (ms) => simulation.sleep(ms) })
    const end = () => ends.push(lyre.name)
    whileLeader(lyre, 'pump', lead, { voters: names, signal: ending.signal }).then(end, end)
  }
  await simulation.run(30_000)
  return { simulation, nodes, rounds, ends, ending }
}

const LOOPS = {
  'at once': ({ lyre, round }) => void lyre.every(1_000, round),
  'and returns it': ({ lyre, round }) => lyre.every(1_000, round),
  async 'after an await'({ lyre, round, sleep }) {
    await sleep(500)
    void lyre.every(1_000, round)
  },
}
for (const [name, work] of Object.entries(LOOPS)) {
  t.test(`a loop that the work starts ${name} runs only during its term`, async (t) => {
    const { simulation, nodes, rounds, ends } = await elect(t, work)
    const [first] = rounds
    t.strictSame([[...new Set(rounds)], ends], [[first], []])

    const leader = nodes.find((node) => node.name === first)
    simulation.partition([[leader]])
    await simulation.run(60_000)
    const takeover = rounds.findIndex((one) => one !== first)
    t.ok(takeover > 0)
    t.notOk(rounds.slice(takeover).includes(first))
  })
}

t.test('a loop that the program starts beside the work goes on', async (t) => {
  const { simulation, nodes, rounds, ending } = await elect(t, LOOPS['at once'])
  let count = 0
  void nodes[0].every(1_000, () => void count++)
  ending.abort()
  await simulation.run(1_000)
  rounds.length = 0
  await simulation.run(10_000)
  t.strictSame(rounds, [])
  t.ok(count >= 10)
})
