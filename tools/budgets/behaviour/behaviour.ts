// The part `behaviour`: plays each situation with fixed seeds in the simulator of the measured
// build.

import { createRequire } from 'node:module'
import type * as Sim from 'lyre/sim'
import { type Part, Refusal } from '../part.ts'
import { Field, type Situations } from './field.ts'
import { CALLS } from './situations/calls.ts'
import { DEATHS } from './situations/deaths.ts'
import { MEETING } from './situations/meeting.ts'
import { OUTAGES } from './situations/outages.ts'
import { QUESTIONS } from './situations/questions.ts'
import { TRAFFIC } from './situations/traffic.ts'

const SITUATIONS: Situations = {
  ...MEETING,
  ...DEATHS,
  ...OUTAGES,
  ...TRAFFIC,
  ...QUESTIONS,
  ...CALLS,
}

export const behaviour: Part = {
  attemptCount: 1,

  async measure(build, { only, draw }) {
    const all = Object.keys(SITUATIONS)
    const unknown = only.find((name) => !all.includes(name))
    if (unknown !== undefined) {
      throw new Refusal(`--only ${unknown} is no situation. Use one of: ${all.join(', ')}`)
    }
    const load = createRequire(`${build}/`)
    const { Simulation }: typeof Sim = load('lyre/sim')
    const figures: Record<string, number> = {}
    for (const name of only.length > 0 ? new Set(only) : all) {
      const { seedCount, world, play } = SITUATIONS[name]!
      for (let index = 1; index <= seedCount; index++) {
        const seed = draw * seedCount + index
        const simulation = new Simulation({ seed, fidelity: 'message', ...world })
        const result = await play(new Field(simulation, load)).catch((cause) => {
          throw new Error(`the situation ${name} has failed with seed ${seed}`, { cause })
        })
        for (const [kind, value] of Object.entries(result)) {
          figures[`${name} ${kind}`] = (figures[`${name} ${kind}`] ?? 0) + value / seedCount
        }
      }
    }
    return figures
  },
}
