/** The commands in the chat of the dashboard. */

import t from 'tap'
import { COMMANDS } from '../../cli/subcommands/chat/commands.ts'
import { readLine } from '../../web/page/chat-commands.ts'

const [bob, mary, ...twins] = ['bob', 'Mary Ann', 'eve', 'eve'].map((name, index) => ({
  name,
  uuid: String(index),
}))
const read = (line) => readLine(line, [bob, mary, ...twins])

t.test('a whisper goes to the one node with that name', async (t) => {
  t.strictSame(read('/msg bob the code'), { text: 'the code', to: bob })
  t.strictSame(read('/W  Mary Ann hello'), { text: 'hello', to: mary })
  for (const line of ['/msg bobby 1', '/msg eve 1', '/msg bob', '/msg', '/ msg bob 1'])
    t.type(read(line).refusal, 'string', line)
})

t.test('each other command of the terminal is refused, except /me', async (t) => {
  const sent = Object.keys(COMMANDS).filter((name) => 'text' in read(`/${name} bob 1`))
  t.strictSame(sent, ['whisper', 'me'])
})

t.test('two slashes send one, and a slash within a line is text', async (t) => {
  t.strictSame(['//tmp is full', 'try /msg'].map(read), [
    { text: '/tmp is full' },
    { text: 'try /msg' },
  ])
})
