// Two contenders that vote, a third voter, and a contender that does not vote, under the faults that a role survives.

import { vote, watchLeader, whileLeader } from 'lyre/leaders'
import { scenario } from 'lyre/sim'
import { checkProblemsEnd } from '../../../support/scenarios.ts'

const voters = ['pi-1', 'pi-2', 'nas']
const node = { state: 'state' }

export default scenario(
  ({ program, always, eventually, sometimes, problems }) => {
    const terms = []
    /** The last term of each process that lives. Paused ones count too, because they may go on at any moment. */
    const leaderships = new Map()
    const contend = ({ lyre, calm, signal }) => {
      const pi = { seen: undefined }
      const work = (leadership) => {
        leaderships.set(lyre, leadership)
        terms.push(leadership.term)
        // Work takes a while to end, and some leaders resign.
        return new Promise((resolve) => {
          const end = () => resolve(true)
          leadership.signal.onabort = () => setTimeout(end, Math.random() * 2_000)
          setTimeout(() => calm() || end(), Math.random() * 20_000)
        })
      }
      const keepContending = async () => {
        while (await whileLeader(lyre, 'pump', work, { voters }));
      }
      signal.onabort = () => leaderships.delete(lyre)
      void keepContending()
      watchLeader(lyre, 'pump', (leader) => {
        pi.seen = leader?.term
      })
      return pi
    }
    const pis = program('pi', contend, { count: 2, node })
    program('spare', contend)
    program('nas', ({ lyre }) => void vote(lyre, 'pump', { voters }), { node })
    const leaderCount = () => [...leaderships.values()].filter(({ isLeader }) => isLeader()).length

    always('at most one leads', () => leaderCount() <= 1)
    always('terms rise', () => terms.every((term, index) => term > (terms[index - 1] ?? 0)))
    eventually('one leads', () => leaderCount() === 1)
    eventually('all know the leader', () => pis.running.every(({ seen }) => seen === terms.at(-1)))
    checkProblemsEnd({ eventually, problems })
    sometimes('the leader changes', () => terms.length > 2)
  },
  { faults: 'everyday,drift,full,readonly,sameuuid,slowsync', stormMs: 40_000, calmMs: 60_000 },
)
