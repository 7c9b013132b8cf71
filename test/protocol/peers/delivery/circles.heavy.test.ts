/** Programs that await drained() never block for good (links.md 8.5 and 8.6). */

import t from 'tap'
import { Random, runPrograms } from '../../../support/relaying-programs.ts'
import { chooseSeeds, playSeeds } from '../../../support/seeds.ts'

const MIB = 2 ** 20
const SOUND = { isBlocked: false, lostCount: 0, exceedsBound: false }

/** Each directed graph of four programs once, as their targets. It includes all smaller ones. */
function allGraphs() {
  const nodes = [0, 1, 2, 3]
  const pairs = nodes.flatMap((from) => nodes.flatMap((to) => (from === to ? [] : [[from, to]])))
  const orders = pairs.flatMap((start) =>
    pairs.flatMap((end) => (new Set([...start, ...end]).size === 4 ? [[...start, ...end]] : [])),
  )

  const graphs = new Map()
  for (let bits = 1; bits < 2 ** pairs.length; bits++) {
    const edges = pairs.filter((_, index) => bits & (1 << index))
    const numberOf = (order) =>
      edges.reduce((sum, [from, to]) => sum + 2 ** (4 * order[from] + order[to]), 0)
    const targets = nodes.map((node) => edges.flatMap(([from, to]) => (from === node ? to : [])))
    graphs.set(Math.min(...orders.map(numberOf)), targets)
  }
  return [...graphs.values()]
}

/** Each program floods its targets with photos, and relays each photo that it gets. */
function playGraph(graph, { count, bytes }, relayOf) {
  const floods = [{ count, bytes, hops: 1 }]
  return runPrograms(
    graph.map((targets) => ({
      targets,
      floods,
      relay: relayOf(targets.length || 1),
      handleMs: 20,
    })),
  )
}

const GRAPHS = allGraphs()
const COPY = () => ({ count: 1, bytes: 1_000_000 })

t.test('four programs in a row handle each photo, in whichever order they send', async (t) => {
  for (const second of [
    [0, 2],
    [2, 0],
  ]) {
    const row = [[1], second, [3, 1], [2]]
    t.strictSame(playGraph(row, { count: 40, bytes: 1_000_000 }, COPY), SOUND)
  }
})

for (const [name, photos, relayOf, expected] of [
  ['pass on each photo lose nothing', { count: 40, bytes: 1_000_000 }, COPY, SOUND],
  [
    'send 8 MiB for each photo lose nothing',
    { count: 15, bytes: 3_000_000 },
    (targetCount) => ({ count: 2, bytes: Math.floor((4 * MIB) / targetCount) }),
    SOUND,
  ],
  [
    'send far more for each photo do not block',
    { count: 12, bytes: 3_000_000 },
    () => ({ count: 4, bytes: 8 * MIB }),
    { isBlocked: false, exceedsBound: false },
  ],
]) {
  t.test(`in each graph of up to four, programs that ${name}`, async (t) => {
    const isWrong = (graph) => {
      const result = playGraph(graph, photos, relayOf)
      return Object.keys(expected).some((key) => result[key] !== expected[key])
    }
    t.strictSame([GRAPHS.length, GRAPHS.filter(isWrong)], [217, []])
  })
}

function drawPlans(seed) {
  const random = new Random(seed)
  const indexes = [...Array(2 + random.below(7)).keys()]
  const density = random.pick([0.3, 0.5, 0.8])
  const hops = indexes.length < 5 ? random.pick([1, 1, 2]) : 1
  const drawFlood = () => ({
    count: random.pick([10, 20, 40]),
    bytes: random.pick([1_000_000, 1_000_000, 3_000_000]),
    hops: random.pick([0, hops, hops]),
  })

  return indexes.map((own) => {
    const targets = random.shuffle(
      indexes.filter((other) => other !== own && random.chance(density)),
    )
    const count = hops > 1 ? 1 : random.pick([1, 1, 2, 5])
    const relayBytes = random.pick([0.1, 1, 2, 4, 8]) * MIB
    return {
      targets,
      floods: Array.from({ length: random.pick([0, 1, 1, 2]) }, drawFlood),
      relay: { count, bytes: Math.floor(relayBytes / count / (targets.length || 1)) },
      handleMs: random.pick([1, 20, 20, 200, 1_500]),
      shouts: random.chance(0.3),
      // Listeners that send before they wait cannot be slowed.
      ...random.pick([{}, {}, {}, { waitsFirst: true }, { waitsFirst: true, isConcurrent: true }]),
    }
  })
}

t.test('random graphs of up to eight different programs lose nothing', async (t) => {
  await playSeeds(t, chooseSeeds(40), async (seed) => {
    const result = runPrograms(drawPlans(seed))
    return Object.keys(SOUND).filter((key) => result[key] !== SOUND[key])
  })
})
