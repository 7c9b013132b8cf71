// Three contenders and a machine that only votes, under the faults that a role survives, and in the hands of an operator.

import { fence, vote, watchLeader, whileLeader } from 'lyre/leaders'
import { scenario } from 'lyre/sim'
import { checkProblemsEnd } from '../../../support/scenarios.ts'
import { createOperator } from './operator.ts'

const node = { state: 'state' }

export default scenario(
  ({ program, always, eventually, sometimes, problems }) => {
    const { configure, prepareCard, done } = createOperator()
    const terms = []
    /** The last term of each process that lives. Paused ones count too, because they may go on at any moment. */
    const leaderships = new Map()
    let passed: number | undefined
    const contend = async (context) => {
      const { lyre, calm, signal } = context
      const pi = { seen: undefined }
      const work = (leadership) => {
        leaderships.set(lyre, leadership)
        terms.push(leadership.term)
        // Work takes a while to end, and some leaders resign.
        return new Promise((resolve) => {
          const end = () => resolve(true)
          leadership.signal.onabort = () => setTimeout(end, Math.random() * 2_000)
          setTimeout(() => calm() || end(), Math.random() * 8_000)
        })
      }
      signal.onabort = () => leaderships.delete(lyre)
      await prepareCard(context)
      void configure(context, (options) => whileLeader(lyre, 'pump', work, options))
      watchLeader(lyre, 'pump', (leader) => {
        pi.seen = leader?.term
      })
      return pi
    }
    /** It votes while the list names it, and receives the commands of the last leader. */
    const serve = async (context) => {
      const { lyre } = context
      await prepareCard(context)
      void configure(context, (options) =>
        options.voters.includes('nas')
          ? vote(lyre, 'pump', options)
          : new Promise((resolve) => options.signal.addEventListener('abort', resolve)),
      )
      lyre.every(2_000, async () => {
        const term = terms.at(-1)
        passed = await fence(lyre, 'pump', term).then(
          () => term,
          () => undefined,
        )
      })
    }
    const pis = program('pi', contend, { count: 2, node })
    program('spare', contend, { node })
    program('nas', serve, { node })
    const leaderCount = () => [...leaderships.values()].filter(({ isLeader }) => isLeader()).length
    const isRising = () => terms.every((term, index) => term > (terms[index - 1] ?? 0))

    always('at most one leads', () => leaderCount() <= 1)
    always('terms rise while no card is lost', () => done.cardCount > 0 || isRising())
    eventually('one leads', () => leaderCount() === 1)
    eventually('all know the leader', () => pis.running.every(({ seen }) => seen === terms.at(-1)))
    eventually('the commands of the leader pass', () => passed === terms.at(-1))
    checkProblemsEnd({ eventually, problems })
    sometimes('the leader changes', () => terms.length > 2)
    sometimes('a voter is replaced', () => done.isListReplaced)
    sometimes('a card is changed', () => done.cardCount > 0)
  },
  { faults: 'everyday,drift,full,readonly,sameuuid,slowsync', stormMs: 40_000, calmMs: 60_000 },
)
