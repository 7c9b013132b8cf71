/** Files in a chat. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { ReceivedFiles } from '../../../../cli/subcommands/chat/received-files.ts'
import { SentFiles } from '../../../../cli/subcommands/chat/sent-files.ts'
import { pathOf, splitPaths } from '../../../../cli/subcommands/chat/typed-paths.ts'
import { Simulation } from '../../../../sim/index.ts'
import type { Lyre } from '../../../../src/index.ts'
import { listOffers } from '../../../../src/libraries/files/index.ts'
import { simulatedDevices } from '../../../support/devices.ts'
import { Heard } from '../../../support/heard.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { createNodes } from '../../../support/nodes.ts'
import { IS_WINDOWS } from '../../../support/platform.ts'

const NEEDS_SLASHES = { skip: IS_WINDOWS && 'a simulated disk has the paths of Linux' }

/** The files of a person in a chat, and the lines that the person sees and says. */
function open(lyre: Lyre, print?: (group: string, line: string) => void) {
  const lines = new Heard<string>()
  const options = {
    notice: (line) => lines.add(line),
    refuse: (line) => lines.add(line),
    sendLine: print ?? ((group, line) => lines.add(`${group}: ${line}`)),
    nameOf: ({ name }) => name,
    isIgnored: () => false,
  }
  const sent = new SentFiles(lyre, options)
  const received = new ReceivedFiles(lyre, options)
  sent.enter(lyre)
  received.enter(lyre)
  const shows = (part: string) => lines.next(part, (line) => line.includes(part))
  return { lyre, sent, received, lines: lines.items, shows }
}

async function createChats(t: Test) {
  const [ada, bob] = await createNodes(t, ['ada', 'bob'])
  for (const { lyre } of [ada, bob]) lyre.join('CHAT')
  return [open(ada.lyre), open(bob.lyre)] as const
}

t.test('a file that one person sends is saved after a question', async (t) => {
  const folder = t.testdir({ 'a b.txt': 'hello', bob: {} })
  const [ada, bob] = await createChats(t)
  ada.sent.toRoom('CHAT', `"${join(folder, 'a b.txt')}"`)
  await ada.shows('CHAT: /me offers a b.txt, 5 bytes; /get saves it')
  const to = join(folder, 'bob')
  bob.received.get('CHAT', to)
  await bob.shows('a b.txt: 5 bytes, from ada')
  await bob.shows(`save this in ${to}? y or n`)
  t.notOk(existsSync(join(to, 'a b.txt')))
  bob.received.get('CHAT', '')
  await bob.shows(`a b.txt is in ${to}`)
  t.equal(readFileSync(join(to, 'a b.txt'), 'utf8'), 'hello')
  t.same(readdirSync(to), ['a b.txt'])
  await ada.shows('bob has a b.txt')
  bob.received.get('CHAT', to)
  await bob.shows('nobody offers new files in CHAT')
})

t.test('several typed or dragged files are each offered, if all of them exist', async (t) => {
  const folder = t.testdir({ a: '1', b: '2', 'c d': '3', "ada's": '4', 'e.txt': '5' })
  const [ada] = await createChats(t)
  const at = (name: string) => join(folder, name)
  t.throws(() => ada.sent.toRoom('CHAT', `"${at('a')}" "${at('typo')}"`), /no file "[^"]*typo"$/)
  const dragged = `'${at('c d')}' '${at("ada'\\''s")}' `
  ada.sent.toRoom('CHAT', IS_WINDOWS ? `"${at('c d')}" "${at("ada's")}"` : dragged)
  ada.sent.toRoom('CHAT', `${at('b').replaceAll(' ', '\\ ')} "${at('*.txt')}"`)
  const names = ["ada's", 'b', 'c d', 'e.txt']
  // The files are read at the same time, so their offers come in any order.
  for (const _ of names) await ada.shows('/me offers')
  t.same(
    ada.lines.toSorted(),
    names.map((name) => `CHAT: /me offers ${name}, 1 byte; /get saves it`),
  )
})

t.test(
  'a latecomer learns which files are on offer, and others hear it once',
  NEEDS_SLASHES,
  async (t) => {
    const simulation = new Simulation({ seed: 1 })
    const enter = async (name: string) => {
      const lyre = simulation.createLyre({ name })
      await lyre.start()
      const chat = open(lyre, (group, line) => lyre.shout(group, line))
      chat.received.join('CHAT')
      await simulation.run(2_000)
      return chat
    }
    const ada = await enter('ada')
    const bob = await enter('bob')
    simulation.disk(ada.lyre).writeFile('/menu', 'soup')
    ada.sent.toRoom('CHAT', '/menu')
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
  chat.sent.toRoom('CHAT', '')
  await chat.shows('type the name of a file')
  chat.sent.toRoom('CHAT', join(folder, 'b'))
  await chat.shows('cannot share')
  chat.sent.toRoom('CHAT', join(folder, 'a'))
  await chat.shows('offers a')
  await ada.lyre.stop()
  chat.sent.enter(eva.lyre)
  const other = open(bob.lyre)
  other.received.get('CHAT', folder)
  await other.shows('a: 1 byte, from eva')
  chat.sent.leave('CHAT')
  t.same(eva.lyre.ownValues(), [], 'a person who leaves a room takes the files back')
})

t.test('a new name offers no file that a wildcard has only matched since', async (t) => {
  const folder = t.testdir({ 'one.jpg': 'x' })
  const [ada, eva] = await createNodes(t, ['ada', 'eva'])
  const chat = open(ada.lyre)
  chat.sent.toRoom('CHAT', `"${join(folder, '*.jpg')}"`)
  await chat.shows('offers one.jpg')
  writeFileSync(join(folder, 'private.jpg'), 'y')
  chat.sent.enter(eva.lyre)
  await chat.shows('you offer')
  t.match(listOffers(eva.lyre), wholeList([{ files: 1 }]))
})

t.test('a new name ends the offer of a file that has changed since', async (t) => {
  const file = join(t.testdir({ notes: 'public' }), 'notes')
  const [ada, eva] = await createNodes(t, ['ada', 'eva'])
  const chat = open(ada.lyre)
  chat.sent.toRoom('CHAT', `"${file}"`)
  await chat.shows('offers notes')
  writeFileSync(file, 'public and private')
  chat.sent.enter(eva.lyre)
  t.match(await chat.shows(file), 'has changed, and is no longer offered')
  t.same(eva.lyre.ownValues(), [])
})

t.test('the question says that a file replaces one with the same name', async (t) => {
  const folder = t.testdir({ one: { a: '1' }, two: { a: '2' } })
  const [ada, bob] = await createChats(t)
  ada.sent.toRoom('CHAT', join(folder, 'one/a'))
  await ada.shows('offers a')
  bob.received.get('CHAT', folder)
  await bob.shows('y or n')
  bob.received.answer('y')
  await bob.shows('a is in')
  await ada.shows('bob has a')
  ada.sent.toRoom('CHAT', join(folder, 'two/a'))
  await new Promise((resolve) => bob.lyre.once('value', resolve))
  bob.received.get('CHAT', folder)
  t.match(await bob.shows('from ada'), 'it replaces the one that you saved')
})

t.test('a person whose device may not share learns the missing rule', NEEDS_SLASHES, async (t) => {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation)
  network.admit('kiosk', { roles: ['guest'] })
  const { lyre, sent, shows } = open(network.node('kiosk'))
  simulation.disk(lyre).writeFile('/a.txt', 'hello')
  await lyre.start()
  sent.toRoom('CHAT', '/a.txt')
  const line = await simulation.runUntil(shows('a.txt cannot be offered'))
  t.match(line, 'lyre allow guest share a.txt')
})

/** Two simulated chats on a slow link. `step` does something, and lets time pass. */
async function simulateChats(t: Test, files: Record<string, string | Uint8Array>) {
  const simulation = new Simulation({ seed: 3, links: { bandwidthBytes: 100_000 } })
  t.teardown(() => simulation.stop())
  const [ada, bob] = ['ada', 'bob'].map((name) => open(simulation.createLyre({ name })))
  for (const [path, data] of Object.entries(files)) simulation.disk(ada.lyre).writeFile(path, data)
  await Promise.all([ada.lyre.start(), bob.lyre.start()])
  await simulation.run(2_000)
  const step = (act) => {
    act()
    return simulation.run(2_000)
  }
  return { simulation, ada, bob, step, toBob: ada.lyre.peers()[0], disk: simulation.disk(bob.lyre) }
}

t.test('/get takes the name of one offer and a folder', NEEDS_SLASHES, async (t) => {
  const { ada, bob, step, disk } = await simulateChats(t, { '/a': '1', '/a b': '2' })
  for (const path of ['/a', '/a b']) await step(() => ada.sent.toRoom('CHAT', path))
  await step(() => bob.received.get('CHAT', 'a b /my inbox'))
  t.match(bob.lines.join(), 'save this in the new folder /my inbox?')
  await step(() => bob.received.answer('y'))
  t.same(disk.paths(), ['/my inbox/a b'])
  await step(() => bob.received.get('CHAT', 'a b /other'))
  await step(() => bob.received.answer('y'))
  t.equal(disk.readFile('/other/a b', 'utf8'), '2', 'a saved offer can be named again')
})

t.test('/get saves a file that has gone back to an earlier version', NEEDS_SLASHES, async (t) => {
  const { ada, bob, step, disk } = await simulateChats(t, { '/one/a': '1', '/two/a': '2' })
  for (const path of ['/one/a', '/two/a', '/one/a']) {
    await step(() => ada.sent.toRoom('CHAT', path))
    await step(() => bob.received.get('CHAT', '/in'))
    await step(() => bob.received.answer('y'))
  }
  t.equal(disk.readFile('/in/a', 'utf8'), '1')
})

t.test('a new offer never displaces one that is not saved', NEEDS_SLASHES, async (t) => {
  const paths = ['/jan/0', '/feb/0', ...Array.from({ length: 64 }, (_, index) => `/${index + 1}`)]
  const { ada, step } = await simulateChats(
    t,
    Object.fromEntries(paths.map((path) => [path, path])),
  )
  await step(() => paths.map((path) => ada.sent.toRoom('CHAT', path)))
  t.match(ada.lines, [
    /^.feb.0 is not sent, because .jan.0 has the same name/,
    /^.64 is not sent, because 64 offers/,
  ])
  t.equal(ada.lyre.ownValues().length, 64)
})

t.test('later changes are not offered, and end the offer for both', NEEDS_SLASHES, async (t) => {
  const { simulation, ada, bob, step } = await simulateChats(t, { '/d/a': '1' })
  await step(() => ada.sent.toRoom('CHAT', '/d'))
  for (const path of ['/d/a', '/d/later']) simulation.disk(ada.lyre).writeFile(path, 'secret')
  await simulation.run(30_000)
  await step(() => bob.received.get('CHAT', '/in'))
  await bob.shows('d: 1 byte, from ada')
  await step(() => bob.received.answer('y'))
  t.equal(ada.lines.at(-1), 'nobody has saved /d, and it is no longer offered')
  t.equal(bob.lines.at(-1), 'd is not saved, because its offer has ended')
})

t.test('the offers of two people with one name can both be saved', NEEDS_SLASHES, async (t) => {
  const { simulation, ada, bob, step, disk } = await simulateChats(t, { '/log': '1' })
  const twin = open(simulation.createLyre({ name: 'ada', state: 'state' }))
  simulation.disk(twin.lyre).writeFile('/log', '2')
  await step(() => twin.lyre.start())
  for (const { sent } of [ada, twin]) await step(() => sent.toRoom('CHAT', '/log'))
  for (const folder of ['/one', '/two']) {
    await step(() => bob.received.get('CHAT', folder))
    await step(() => bob.received.answer('y'))
  }
  t.same(
    disk
      .paths()
      .map((path) => disk.readFile(path, 'utf8'))
      .sort(),
    ['1', '2'],
  )
})

t.test(
  'a file that is not offered is no folder, and its answer no message',
  NEEDS_SLASHES,
  async (t) => {
    const { ada, bob, step, disk } = await simulateChats(t, { '/other': '1' })
    await step(() => ada.sent.toRoom('CHAT', '/other'))
    await step(() => bob.received.get('CHAT', 'plan.pdf'))
    await bob.shows('no offer is called plan.pdf')
    await step(() => t.ok(bob.received.answer('y')))
    t.same(disk.paths(), [])
  },
)

t.test('a removed current folder is a usage error', async (t) => {
  const { restore } = t.capture(process, 'cwd', () => {
    throw new Error('ENOENT')
  })
  const attempt = (async () => pathOf('a'))()
  restore()
  await t.rejects(attempt, /the current folder is gone/)
})

t.test(
  'an offer to a person ends when it is saved, and can be repeated',
  NEEDS_SLASHES,
  async (t) => {
    const { ada, bob, step, toBob, disk } = await simulateChats(t, { '/a': '1' })
    for (const folder of ['/one', '/two']) {
      await step(() => ada.sent.toPerson(toBob, '/a'))
      await bob.shows('ada offers a, 1 byte, to you alone; /get saves it')
      await step(() => bob.received.get(undefined, folder))
      await step(() => bob.received.answer('y'))
      t.same(ada.lyre.ownValues(), [])
    }
    t.same(disk.paths(), ['/one/a', '/two/a'])
    t.notOk(ada.sent.isBusy)
  },
)

t.test('both people learn that a private file has not arrived', NEEDS_SLASHES, async (t) => {
  const { ada, bob, step, toBob } = await simulateChats(t, { '/a': new Uint8Array(900_000) })
  await step(() => ada.sent.toPerson(toBob, '/a'))
  await step(() => bob.received.get(undefined, '/in'))
  await step(() => bob.received.answer('y'))
  t.ok(ada.sent.isBusy)
  await step(() => ada.sent.end())
  t.equal(ada.lines.at(-1), 'bob has not saved /a, and it is no longer offered')
  t.equal(bob.lines.at(-1), 'a is not saved, because its offer has ended')
})

/** Ada sends a file of eight pieces to bob and eva, and ends her offer after `ms`. */
async function interruptFilm(t: Test, ms: number) {
  const film = new Uint8Array(8_000_000).map((_, index) => index % 251)
  const { simulation, ada, bob, step } = await simulateChats(t, { '/film': film })
  const eva = open(simulation.createLyre({ name: 'eva' }))
  const receivers = [bob, eva]
  await step(() => eva.lyre.start())
  const send = async () => {
    await step(() => ada.sent.toRoom('CHAT', '/film'))
    await step(() => receivers.map(({ received }) => received.get('CHAT', '/in')))
    await step(() => receivers.map(({ received }) => received.answer('y')))
  }
  await send()
  await simulation.run(ms)
  await step(() => ada.sent.end())
  const lastLines = () => [...new Set(receivers.map(({ lines }) => lines.at(-1)))]
  return { simulation, send, lastLines }
}

const FILM_ENDED = 'film is not saved, because its offer has ended'

t.test(
  'people with too little of a file stop waiting when its sender leaves, and can get it again',
  NEEDS_SLASHES,
  async (t) => {
    const { simulation, send, lastLines } = await interruptFilm(t, 25_000)
    t.same(lastLines(), [FILM_ENDED])
    await send()
    await simulation.run(120_000)
    t.same(lastLines(), ['film is in /in'])
  },
)

t.test('people who have all pieces between them need no sender', NEEDS_SLASHES, async (t) => {
  const { simulation, lastLines } = await interruptFilm(t, 52_000)
  t.notMatch(lastLines().join(), 'film is in')
  await simulation.run(120_000)
  t.same(lastLines(), ['film is in /in'])
})

t.test('people who all lack the same piece stop when nothing arrives', NEEDS_SLASHES, async (t) => {
  const { simulation, lastLines } = await interruptFilm(t, 42_000)
  t.notMatch(lastLines().join(), FILM_ENDED)
  await simulation.run(120_000)
  t.same(lastLines(), [FILM_ENDED])
})

t.test('a person who has all of a file replaces its sender', NEEDS_SLASHES, async (t) => {
  const { simulation, ada, bob, step } = await simulateChats(t, { '/a': '1' })
  const eva = open(simulation.createLyre({ name: 'eva' }))
  await step(() => eva.lyre.start())
  await step(() => ada.sent.toRoom('CHAT', '/a'))
  for (const { received, lines } of [bob, eva]) {
    await step(() => received.get('CHAT', '/in'))
    await step(() => received.answer('y'))
    t.equal(lines.at(-1), 'a is in /in')
    await step(() => ada.sent.end())
  }
})

t.test(
  'a file that a restarted sender offers again hides the version that others pass on',
  NEEDS_SLASHES,
  async (t) => {
    const { simulation, ada, bob, step } = await simulateChats(t, { '/plan': 'old' })
    await step(() => ada.sent.toRoom('CHAT', '/plan'))
    await step(() => bob.received.get('CHAT', '/in'))
    await step(() => bob.received.answer('y'))
    await step(() => ada.lyre.stop())
    // The state folder gives the node a series of its own, as each run of a chat has one.
    const again = open(simulation.createLyre({ name: 'ada', state: 'state' }))
    const eva = open(simulation.createLyre({ name: 'eva' }))
    simulation.disk(again.lyre).writeFile('/plan', 'newer')
    await step(() => [again, eva].map(({ lyre }) => lyre.start()))
    await step(() => again.sent.toRoom('CHAT', '/plan'))
    await step(() => eva.received.get('CHAT', '/in'))
    t.same(
      eva.lines.filter((line) => line.startsWith('plan: ')),
      ['plan: 5 bytes, from ada'],
    )
  },
)

t.test('the shortened name of an offer says how many files it has', async (t) => {
  const names = Array.from({ length: 30 }, (_, index) => `photo-${index}.jpg`)
  const folder = t.testdir(Object.fromEntries(names.map((name) => [name, '1'])))
  const [ada] = await createChats(t)
  ada.sent.toRoom('CHAT', `"${join(folder, '*.jpg')}"`)
  await ada.shows('/me offers')
  t.match(ada.lines[0], /offers photo-0\.jpg, .*… \(30 in all\), 30 bytes/)
})

t.test(
  'a person who leaves during a download learns that it can go on',
  NEEDS_SLASHES,
  async (t) => {
    const { ada, bob, step } = await simulateChats(t, { '/a': new Uint8Array(900_000) })
    await step(() => ada.sent.toRoom('CHAT', '/a'))
    await step(() => bob.received.get('CHAT', '/in'))
    await step(() => bob.received.answer('y'))
    await step(() => bob.lyre.stop())
    t.equal(bob.lines.at(-1), 'a is not saved yet; /get resumes it')
  },
)

t.test('only ASCII spaces separate dragged paths', async (t) => {
  const names = ['9.41\u202fAM.png', 'a\u00a0b', 'a\u3000b']
  const folder = t.testdir(Object.fromEntries(names.map((name) => [name, 'x'])))
  const paths = names.map((name) => join(folder, name).replaceAll(' ', '\\ '))
  t.same(splitPaths(paths.join(' ')), paths)
})
