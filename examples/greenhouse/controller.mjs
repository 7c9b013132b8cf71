// Waters from below the moisture `dry` up to `wet`. Two controllers run, and only the leader acts.
import { whileLeader } from 'lyre/leaders'
import { openMap } from 'lyre/maps'
import { use } from 'lyre/services'
import { pumpService, voters } from './shared.mjs'

/** A validator without a library. With Zod, it is z.number().min(0).max(100). @type {import('lyre/services').StandardSchema<number>} */
const percentage = {
  '~standard': {
    version: 1,
    vendor: 'greenhouse',
    validate: (value) =>
      typeof value === 'number' && value >= 0 && value <= 100
        ? { value }
        : { issues: [{ message: 'it has to be a number from 0 to 100' }] },
  },
}

/** @param {import('lyre').Lyre} lyre */
export default async function controller(lyre) {
  const pump = use(lyre, pumpService, { timeoutMs: 2_000 })
  const limits = await openMap(lyre, 'limits', { keys: { dry: percentage, wet: percentage } })

  /** The median of the fresh readings, so that one broken sensor of three floods nothing. */
  function moisture() {
    const fresh = lyre.values('moisture').filter(({ ageMs }) => ageMs < 5_000)
    const numbers = fresh.map(({ value }) => value).filter((value) => typeof value === 'number')
    return numbers.sort((a, b) => a - b)[Math.floor(numbers.length / 2)]
  }

  /** @param {import('lyre/leaders').Leadership} leadership */
  function lead({ term, signal, isLeader }) {
    console.log(`${lyre.name} leads in term ${term}`)
    let isDry = false
    async function decide() {
      const percent = moisture()
      const [dry, wet] = [limits.get('dry') ?? 35, limits.get('wet') ?? 60]
      isDry = percent !== undefined && percent < (isDry ? Math.max(dry, wet) : dry)
      if (isDry && isLeader()) await pump.water(term)
    }
    return lyre.every(1_000, decide, { signal })
  }
  await whileLeader(lyre, 'gardener', lead, { voters })
}
