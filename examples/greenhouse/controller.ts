// Starts watering when the moisture is below `dry`, and stops at `wet`. Two controllers run, and
// only the leader acts.
import { startLyre, typedValues } from 'lyre'
import { type VotedLeadership, whileLeader } from 'lyre/leaders'
import { openMap } from 'lyre/maps'
import { use } from 'lyre/services'
import { limitKeys, pumpService, valueKeys, voters } from './shared.ts'

const lyre = await startLyre({ want: ['moisture'] })
const live = typedValues(lyre, valueKeys)
const pump = use(lyre, pumpService, { timeoutMs: 2_000 })
const limits = await openMap(lyre, 'limits', { keys: limitKeys, defaults: true })

/** The median of the fresh readings, so that one broken sensor of three cannot cause a flood. */
function moisture() {
  const fresh = live.values('moisture').filter(({ ageMs }) => ageMs < 5_000)
  const sorted = fresh.map(({ value }) => value).sort((a, b) => a - b)
  return sorted[Math.floor(sorted.length / 2)]
}

function lead({ term, signal, isLeader }: VotedLeadership) {
  console.log(`${lyre.name} leads in term ${term}`)
  let isDry = false
  async function decide() {
    const percent = moisture()
    const dry = limits.get('dry')
    const wet = limits.get('wet')
    isDry = percent !== undefined && percent < (isDry ? Math.max(dry, wet) : dry)
    if (isDry && isLeader()) await pump.waterAsLeader(term)
  }
  return lyre.every(1_000, decide, { signal })
}
await whileLeader(lyre, 'gardener', lead, { voters })
