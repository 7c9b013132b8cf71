/** What the watcher of a run learns. */

import t from 'tap'
import { firstDifference } from '../../../sim/scenarios/history-as-text.ts'
import { storyOf } from '../../../sim/sweeps/result-formatting.ts'
import { fault, play, playProgram } from '../../support/scenarios.ts'

t.test('the output of a program has its time and its name', async (t) => {
  const lines = []
  const main = () => {
    setTimeout(() => console.error('%d sales\nin all', 3), 1_500)
    process.stdout.write('open')
    process.stdout.write('ed\n')
  }
  await playProgram(main, [], { watch: { output: (line) => lines.push(line) } })
  t.same(lines, [
    { at: 0, name: 'ada', text: 'opened' },
    { at: 1_500, name: 'ada', text: '3 sales' },
    { at: 1_500, name: 'ada', text: 'in all' },
  ])
})

t.test('runs that a variable of a module makes differ are told where', async (t) => {
  let number = 0
  const define = ({ program, always }) => {
    program('bob', () => {})
    program('ada', ({ lyre }) => {
      setTimeout(() => lyre.whisper(lyre.peers()[0], `sale ${++number}`), 2_000)
    })
    always('nothing', () => true)
  }
  const one = []
  const other = []
  for (const list of [one, other])
    await play(define, [], { watch: { record: (r) => list.push(r) } })
  t.equal(firstDifference(one, one), undefined)
  const [first, second] = firstDifference(one, other).split('\n')
  t.match(first, /at 2 s ada whispered 'sale 1' to bob \(.*reports\.test\.ts:\d+/)
  t.match(second, /at 2 s ada whispered 'sale 2' to bob/)
})

t.test('moments name programs, and watching does not change the run', async (t) => {
  const moments = []
  const watch = { moment: (moment) => moments.push(moment), record() {}, output() {} }
  const schedule = [fault('kill', 1_000, 1_000)]
  const { digest } = await playProgram(() => console.log('hello'), schedule, { watch })
  t.equal((await playProgram(() => {}, schedule)).digest, digest)
  t.match(
    moments.find(({ kind }) => kind === 'fault'),
    { at: 1_000, who: 'ada' },
  )
})

t.test('a report has the last error that a program has only printed', async (t) => {
  const verdict = await playProgram(() => {
    process.stderr.write(`${new TypeError('no valve').stack}\n`)
    setTimeout(() => JSON.parse(''), 1_000)
  })
  const story = storyOf({ type: 'ended', verdict }).join('\n')
  t.match(story, /ada printed TypeError: no valve\n +at \S+reports.test.ts:/)
})
