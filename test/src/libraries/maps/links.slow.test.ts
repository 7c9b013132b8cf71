/** Holders of which many pairs cannot reach each other, and writers that come and vanish. */

import t from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { openMap } from '../../../../src/libraries/maps/index.ts'
import { chooseSeeds, playSeeds } from '../../../support/seeds.ts'

const CURRENT_MS = 60_000

/** @returns what is wrong. */
async function play(seed: number): Promise<string[]> {
  const simulation = new Simulation({ seed, fidelity: 'message' })
  const { random } = simulation
  const names = Array.from({ length: random.between(3, 7) }, (_, at) => `door-${at}`)
  const open = (name, memory = false) => {
    const lyre = simulation.createLyre(
      { name, ...(!memory && { state: '/state' }) },
      { machine: name },
    )
    return openMap(lyre, 'doors', { memory, findMs: 2_000 }).then((map) => ({ name, lyre, map }))
  }

  const opening = Promise.all(names.map((name) => open(name)))
  // Each door keeps a link to an earlier one, so that all are connected through others.
  for (const [at, name] of names.entries()) {
    for (const other of random.shuffle(names.slice(0, at)).slice(1)) {
      if (random.chance(0.5)) simulation.setLink(name, other, { loss: 1 })
    }
  }
  const doors = await simulation.runUntil(opening)

  const acknowledged = new Map()
  for (let step = 0; step < 4; step++) {
    const { lyre, map } = await simulation.runUntil(open(`laptop-${step}`, true))
    const heal = simulation.partition([names.filter(() => random.chance(0.4))])
    const key = `card/${step}`
    const value = step
    map.set(key, value).then(
      () => acknowledged.set(key, value),
      () => {},
    )
    await simulation.run(random.pick([2, 100, 3_000]))
    simulation.crash(lyre, { by: random.pick(['kill', 'power']) })
    await simulation.run(random.pick([0, 9_000]))
    heal()
  }

  const textOf = ({ map }) => JSON.stringify(map.entries())
  // The time of the last partition counts until its connections carry data again.
  await simulation.run(10_000)
  const wrong = []
  for (let hop = 0; hop < doors.length && new Set(doors.map(textOf)).size > 1; hop++) {
    const keysBefore = new Map(
      doors.map(({ name, map }) => [name, map.entries().map(({ key }) => key)]),
    )
    const due = doors.map(({ map }) => map.status().holders.flatMap((name) => keysBefore.get(name)))
    await simulation.run(CURRENT_MS)
    for (const [at, { name, map }] of doors.entries()) {
      if (due[at].some((key) => map.get(key) === undefined))
        wrong.push(`${name} is behind a neighbour`)
    }
  }

  if (new Set(doors.map(textOf)).size > 1) wrong.push('the doors differ')
  for (const [key, value] of acknowledged)
    if (doors[0].map.get(key) !== value) wrong.push(`${key} is lost`)

  await simulation.stop()
  return wrong
}

t.test(
  'a holder has within a minute what a neighbour has, and no acknowledged write is lost',
  (t) => playSeeds(t, chooseSeeds(10), play),
)
