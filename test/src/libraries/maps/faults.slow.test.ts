/** Maps under random faults. */

import t from 'tap'
import { playInField } from '../../../support/field.ts'
import { chooseSeeds } from '../../../support/seeds.ts'
import { Storm } from './storm.ts'

t.test(
  'holders agree in the end, keep what they have confirmed, and expire nothing early',
  async (t) => {
    const counts = { stored: 0, confirmed: 0, expired: 0, stranded: 0 }
    const seeds = chooseSeeds(3)
    await playInField(t, seeds, async (seed, field) => {
      const storm = new Storm(seed)
      await storm.play(field)
      for (const name of Object.keys(counts)) counts[name] += storm.counts[name]
    })
    t.comment(JSON.stringify(counts))
    t.ok(counts.confirmed >= seeds.length, 'the faults have left room for work')
  },
)
