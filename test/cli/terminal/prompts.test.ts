/** Answers from standard input. */

import { PassThrough } from 'node:stream'
import t from 'tap'
import { Prompts } from '../../../cli/terminal/prompts.ts'

function start() {
  const input = new PassThrough()
  const leaving = new AbortController()
  const prompts = new Prompts({ input, errors: new PassThrough() }, leaving.signal)
  return { input, leaving, ask: () => prompts.ask('?') }
}

t.test('each question gets one line, and a huge one is refused', async (t) => {
  const { input, ask } = start()
  input.write('\n')
  t.equal(await ask(), '')
  input.end(` one \r\ntwo\n${'x'.repeat(100_000)}`)
  t.same([await ask(), await ask()], ['one', 'two'])
  await t.rejects(ask(), { name: 'UsageError', message: /too long/ })
  await t.rejects(ask(), { message: 'there was no answer' })
})

t.test('a signal ends the wait for an answer', async (t) => {
  const { leaving, ask } = start()
  const answer = ask()
  leaving.abort(new Error('left'))
  await t.rejects(answer, { message: 'left' })
})
