/** Files in a chat. */

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { ChatFiles } from '../../../../cli/verbs/chat/files.ts'
import { Simulation } from '../../../../sim/index.ts'
import type { Lyre } from '../../../../src/index.ts'
import { simulatedDevices } from '../../../support/devices.ts'
import { Heard } from '../../../support/heard.ts'
import { createNodes } from '../../../support/nodes.ts'
import { IS_WINDOWS } from '../../../support/platform.ts'

const NEEDS_SLASHES = { skip: IS_WINDOWS && 'a simulated disk has the paths of Linux' }

/** The files of a person in a chat, and the lines that the person sees and says. */
function open(lyre: Lyre) {
  const lines = new Heard<string>()
  const files = new ChatFiles(lyre, {
    notice: (line) => lines.add(line),
    say: (group, line) => lines.add(`${group}: ${line}`),
  })
  return { lyre, files, shows: (part: string) => lines.next(part, (line) => line.includes(part)) }
}

async function createChats(t: Test) {
  const [ada, bob] = await createNodes(t, ['ada', 'bob'])
  for (const { lyre } of [ada, bob]) lyre.join('CHAT')
  return [open(ada.lyre), open(bob.lyre)] as const
}

t.test('a file that one person sends is saved after a question', async (t) => {
  const folder = t.testdir({ 'a b.txt': 'hello', bob: {} })
  const [ada, bob] = await createChats(t)
  ada.files.send('CHAT', `"${join(folder, 'a b.txt')}"`)
  await ada.shows('CHAT: /me offers a b.txt, 5 bytes; /get saves it')
  const to = join(folder, 'bob')
  bob.files.get('CHAT', to)
  await bob.shows('a b.txt: 5 bytes, from ada')
  await bob.shows(`save this in ${to}? y or n`)
  t.notOk(existsSync(join(to, 'a b.txt')))
  bob.files.get('CHAT', '')
  await bob.shows(`a b.txt is in ${to}`)
  t.equal(readFileSync(join(to, 'a b.txt'), 'utf8'), 'hello')
  await ada.shows('bob has a b.txt')
  bob.files.get('CHAT', to)
  await bob.shows('nobody offers new files in CHAT')
})

t.test(
  'a latecomer learns which files are on offer, and others hear it once',
  NEEDS_SLASHES,
  async (t) => {
    const simulation = new Simulation({ seed: 1 })
    const enter = async (name: string) => {
      const lyre = simulation.createLyre({ name })
      const lines: string[] = []
      const files = new ChatFiles(lyre, {
        notice: (line) => lines.push(line),
        say: (group, line) => lyre.shout(group, line),
      })
      await lyre.start()
      files.join('CHAT')
      await simulation.run(2_000)
      return { lyre, files, lines }
    }
    const [ada, bob] = [await enter('ada'), await enter('bob')]
    simulation.disk(ada.lyre).writeFile('/menu', 'soup')
    ada.files.send('CHAT', '/menu')
    await simulation.run(5_000)
    const eva = await enter('eva')
    await simulation.run(5_000)
    t.same([bob.lines, eva.lines], [[], ['ada offers menu, 4 bytes, in CHAT; /get saves it']])
  },
)

t.test('files stay on offer when a person changes their name', async (t) => {
  const folder = t.testdir({ a: 'x' })
  const [ada, eva, bob] = await createNodes(t, ['ada', 'eva', 'bob'])
  const chat = open(ada.lyre)
  chat.files.send('CHAT', '')
  await chat.shows('type the name of a file')
  chat.files.send('CHAT', join(folder, 'b'))
  await chat.shows('cannot share')
  chat.files.send('CHAT', join(folder, 'a'))
  await chat.shows('offers a')
  await ada.lyre.stop()
  chat.files.enter(eva.lyre)
  const other = open(bob.lyre)
  other.files.get('CHAT', folder)
  await other.shows('a: 1 byte, from eva')
  chat.files.leave('CHAT')
  t.same(eva.lyre.ownValues(), [], 'a person who leaves a room takes the files back')
})

t.test('the sender learns why a file was not saved', async (t) => {
  const folder = t.testdir({ a: 'new', bob: { a: 'mine' } })
  const [ada, bob] = await createChats(t)
  ada.files.send('CHAT', join(folder, 'a'))
  await ada.shows('offers a')
  bob.files.get('CHAT', join(folder, 'bob'))
  await bob.shows('y or n')
  bob.files.answer('y')
  await ada.shows('bob has not got a: other files are in the way')
})

t.test('the question says that a file replaces one with the same name', async (t) => {
  const folder = t.testdir({ one: { a: '1' }, two: { a: '2' } })
  const [ada, bob] = await createChats(t)
  ada.files.send('CHAT', join(folder, 'one/a'))
  await ada.shows('offers a')
  bob.files.get('CHAT', folder)
  await bob.shows('y or n')
  bob.files.answer('y')
  await bob.shows('a is in')
  ada.files.send('CHAT', join(folder, 'two/a'))
  await new Promise((resolve) => bob.lyre.once('value', resolve))
  bob.files.get('CHAT', folder)
  t.match(await bob.shows('from ada'), 'it replaces the one that you saved')
})

t.test('a person whose device may not share learns the missing rule', NEEDS_SLASHES, async (t) => {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation)
  network.admit('kiosk', { roles: ['guest'] })
  const { lyre, files, shows } = open(network.node('kiosk'))
  simulation.disk(lyre).writeFile('/a.txt', 'hello')
  await lyre.start()
  files.send('CHAT', '/a.txt')
  const line = await simulation.runUntil(shows('a.txt cannot be offered'))
  t.match(line, 'lyre allow guest share a.txt')
})
