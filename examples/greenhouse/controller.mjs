// Waters from below 35 % of moisture up to 60 %. Two controllers run, and only the leader acts.
import { whileLeader } from 'lyre/leaders'
import { use } from 'lyre/services'
import { pumpService, voters } from './shared.mjs'

/** @param {import('lyre').Lyre} lyre */
export default async function controller(lyre) {
  const pump = use(lyre, pumpService, { timeoutMs: 2_000 })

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
      isDry = percent !== undefined && percent < (isDry ? 60 : 35)
      if (isDry && isLeader()) await pump.water(term)
    }
    return lyre.every(1_000, decide, { signal })
  }
  await whileLeader(lyre, 'gardener', lead, { voters })
}
