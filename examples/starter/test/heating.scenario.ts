// Runs the machines of lyre.jsonc under random faults, and adds three checks.
import { scenario } from 'lyre/sim'

export default scenario(
  ({ project, problems, eventually, sometimes }) => {
    const heaters = project().program('heater')
    const readings = () => heaters.running.flatMap(({ lyre }) => lyre?.values('temperature') ?? [])
    eventually('a reading is fresh', () => readings().some(({ ageMs }) => ageMs < 5_000))
    eventually('the status is ok', () => problems().every(({ severity }) => severity === 'warning'))
    sometimes('it heats', () => heaters.copies.some(({ output }) => output.includes('heating')))
  },
  {
    time: 'random', // each seed begins at another date and time
    calmMs: 120_000, // peers report repeated crashes for up to two minutes
  },
)
