// Three voters, two of which contend, and two further contenders, under all faults that the guide says a role survives.

import { type Leadership, vote, watchLeader, whileLeader } from 'lyre/leaders'
import { scenario } from 'lyre/sim'

const voters = ['pi-1', 'pi-2', 'nas']
const node = { state: 'state' }

export default scenario(
  ({ program, always, eventually, sometimes }) => {
    const terms = []
    const contend = ({ lyre, calm }) => {
      const pi = {
        leadership: undefined as Leadership | undefined,
        seen: undefined as number | undefined,
        isLeader: () => pi.leadership?.isLeader() === true,
      }
      const work = (leadership) => {
        pi.leadership = leadership
        terms.push(leadership.term)
        return new Promise((resolve) => {
          // Work takes a while to end, and some leaders resign.
          leadership.signal.onabort = () => setTimeout(() => resolve(true), Math.random() * 2_000)
          setTimeout(() => calm() || resolve(true), Math.random() * 40_000)
        })
      }
      const again = async () => {
        while (await whileLeader(lyre, 'pump', work, { voters }));
      }
      if (voters.includes(lyre.name)) void vote(lyre, 'pump', { voters })
      void again()
      watchLeader(lyre, 'pump', (leader) => {
        pi.seen = leader?.term
      })
      return pi
    }
    const groups = [
      program('pi', contend, { count: 2, node }),
      program('spare', contend, { count: 2 }),
    ]
    program('nas', ({ lyre }) => void vote(lyre, 'pump', { voters }), { node })
    // Paused programs count too, because they may go on at any moment.
    const states = () =>
      groups
        .flatMap(({ copies }) => copies)
        .filter(({ status }) => status === 'running' || status === 'paused')
        .map(({ state }) => state)
    const leaderCount = () => states().filter((pi) => pi?.isLeader()).length

    always('at most one leads', () => leaderCount() <= 1)
    always('terms rise', () => terms.every((term, index) => term > (terms[index - 1] ?? 0)))
    eventually('one leads', () => leaderCount() === 1)
    eventually('all know the leader', () => states().every((pi) => pi.seen === terms.at(-1)))
    sometimes('the leader changes', () => terms.length > 2)
  },
  { faults: 'everyday,drift,full,readonly,sameuuid', calmMs: 60_000 },
)
