// Three contenders and a machine that only votes, under the faults that a role survives, and in the
// hands of an operator.

import assert from 'node:assert/strict'
import { fence, vote, watchLeader, whileLeader } from 'lyre/leaders'
import { scenario } from 'lyre/sim'
import type { FieldTools } from '../../../support/field.ts'
import { checkProblemsEnd } from '../../../support/scenarios.ts'
import { createOperator } from './operator.ts'

const node = { state: 'state' }

/** A visitor asks who leads. With `voters` it contends, and leaves in the middle of its term. */
async function visit(lyre, { voters, terms, note }) {
  const known = new Promise((resolve) => watchLeader(lyre, 'pump', (one) => one && resolve(one)))
  const work = (leadership) => {
    note(lyre, leadership)
    return new Promise((resolve) => leadership.signal.addEventListener('abort', resolve))
  }
  await lyre.start()
  if (voters !== undefined) await whileLeader(lyre, 'pump', work, { voters })
  assert.ok(terms.includes((await known).term), 'a visitor has seen a term that no node has won')
  return true
}

/**
 * A node learns who leads only from the leader itself. If it cannot reach that one, it knows none,
 * and reports that.
 */
function isCutOffIn(leaderships, name, apart = []) {
  const [leader] = [...leaderships].find(([, { isLeader }]) => isLeader()) ?? []
  return name !== leader?.name && apart.includes(name) && apart.includes(leader?.name)
}

export default scenario(
  ({ program, always, eventually, sometimes, problems, field }: FieldTools) => {
    const { configure, prepareCard, currentVoters, done } = createOperator()
    const terms = []
    /**
     * The last term of each process that lives. Paused ones count too, because they may go on at
     * any moment.
     */
    const leaderships = new Map()
    let passed: number | undefined
    const note = (lyre, leadership) => {
      leaderships.set(lyre, leadership)
      terms.push(leadership.term)
    }

    const contend = async (context) => {
      const { lyre, calm, signal } = context
      const pi = { name: lyre.name, seen: undefined }
      const work = (leadership) => {
        note(lyre, leadership)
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
    const faults = field?.({
      machines: ['pi-1', 'pi-2', 'spare', 'nas'],
      visit: (lyre, random, signal) => {
        signal.onabort = () => leaderships.delete(lyre)
        const voters = random.chance(0.5) ? currentVoters() : undefined
        return visit(lyre, { voters, terms, note })
      },
    })

    const isCutOff = (name) => isCutOffIn(leaderships, name, faults?.apart)
    const leaderCount = () => [...leaderships.values()].filter(({ isLeader }) => isLeader()).length
    const isRising = () => terms.every((term, index) => term > (terms[index - 1] ?? 0))

    always('at most one leads', () => leaderCount() <= 1)
    always('terms rise while no card is lost', () => done.cardCount > 0 || isRising())

    eventually('one leads', () => leaderCount() === 1)
    eventually('all know the leader', () =>
      pis.running.every(({ name, seen }) => seen === (isCutOff(name) ? undefined : terms.at(-1))),
    )
    eventually('the commands of the leader pass', () => passed === terms.at(-1) || isCutOff('nas'))
    checkProblemsEnd({
      eventually,
      problems: () =>
        problems().filter(({ code, name }) => code !== 'no-leader' || !isCutOff(name)),
    })

    sometimes('the leader changes', () => terms.length > 2)
    sometimes('a voter is replaced', () => done.isListReplaced)
    sometimes('a card is changed', () => done.cardCount > 0)
  },
  { faults: 'everyday,drift,full,readonly,sameuuid,slowsync', stormMs: 40_000, calmMs: 60_000 },
)
