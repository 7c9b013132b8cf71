/** Runs examples/notes.ts as a user would, in two processes on loopback. */

import t from 'tap'
import { ended, startExample } from '../support/command.ts'
import { freePort } from '../support/nodes.ts'

t.test('two programs edit the same lines, and a latecomer gets them', async (t) => {
  const network = ['127.0.0.1', String(await freePort())]
  const ada = startExample(t, 'notes', network)
  const bob = startExample(t, 'notes', network)
  ada.type('soup')
  await bob.next('1 soup')
  bob.type('bread\x1b[2J')
  await ada.next('2 bread [2J')
  ada.type('1 hot soup')
  await bob.next('1 hot soup')
  bob.type('2')
  await ada.lines.next('only one line', () => ada.lines.items.slice(-2).join() === '---,1 hot soup')
  const eve = startExample(t, 'notes', network)
  await eve.next('1 hot soup')
  for (const program of [ada, bob, eve]) {
    program.end()
    const { code, errors } = await ended(program)
    t.same({ code, errors }, { code: 0, errors: '' })
  }
})
