/** Typed commands, the recipient of a whisper, completion. */

import t from 'tap'
import {
  completeLine,
  findAddressees,
  HELP,
  parseCommand,
} from '../../../../cli/subcommands/chat/commands.ts'
import type { Peer } from '../../../../src/index.ts'

const peer = (digit: string, name: string): Peer => ({
  uuid: digit.repeat(32),
  name,
  endpoint: 'tcp://127.0.0.1:1',
  headers: {},
  groups: [],
  state: 'entered',
})
const bob = peer('a', 'bob')
const two = peer('b', 'bob two')
const twins = [peer('c', 'eve'), peer('d', 'eve')]
const addressees = [
  { peer: bob, handle: 'bob' },
  { peer: two, handle: 'bob two' },
  ...twins.map((each) => ({ peer: each, handle: `eve#${each.uuid.slice(0, 6)}` })),
]

t.test('a command can be shortened if that is unambiguous', async (t) => {
  t.same(parseCommand('/w bob  hi\nthere '), {
    keyword: 'w',
    names: ['whisper'],
    rest: 'bob  hi\nthere',
  })
  t.same(parseCommand('/r thanks').names, ['reply'])
  t.same(parseCommand('/ne').names, ['next'])
  t.same(parseCommand('/h').names, ['history', 'help'])
  t.same(parseCommand('/n').names, ['next'])
  t.same(parseCommand('/n carol').names, ['next', 'names', 'nick'], '/next takes no name')
  t.same(parseCommand('/dance').names, [])
  t.same(parseCommand('/').names, [])
  for (const line of ['/constructor', '/__proto__']) t.same(parseCommand(line).names, [], line)
})

t.test('the abbreviations of a release keep their meaning', async (t) => {
  const meanings = ['/p', '/q', '/qu', '/tr log', '/wh bob hi'].map(
    (line) => parseCommand(line).names,
  )
  t.same(meanings, [['peers'], ['quit'], ['quit'], ['transcript'], ['whisper']])
  t.same(parseCommand('/q bob').names, ['query', 'quit'], '/quit takes no name')
})

t.test('no command of one letter posts to the room or writes a file', async (t) => {
  const meanings = [...'abcdefghijklmnopqrstuvwxyz'].flatMap((letter) => {
    const { names } = parseCommand(`/${letter} text`)
    return names.length === 1 ? `${letter} ${names}` : []
  })
  t.same(meanings, [
    ...['a away', 'c clear', 'i ignore', 'j join', 'l leave'],
    ...['m whisper', 'r reply', 'w whisper'],
  ])
})

t.test('the names of IRC work, and take no short form from another command', async (t) => {
  const meanings = ['/whois bob', '/list', '/close', '/whi bob hi', '/cl'].map(
    (line) => parseCommand(line).names,
  )
  t.same(meanings, [['who'], ['rooms'], ['part'], ['whisper'], ['clear']])
})

t.test('a whisper goes to the longest matching name', async (t) => {
  t.same(findAddressees('bob hi', addressees), { peers: [bob], text: 'hi' })
  t.same(findAddressees('bob two hi', addressees), { peers: [two], text: 'hi' })
  t.same(findAddressees('bob', addressees), { peers: [bob], text: '' })
  t.same(findAddressees('bobby hi', addressees).peers, [])
  t.same(findAddressees('Bob Two Hi', addressees), { peers: [two], text: 'Hi' })
  t.same(findAddressees('eve hi', addressees).peers, twins)
  t.same(findAddressees('eve#dddddd hi', addressees), { peers: [twins[1]], text: 'hi' })
  t.same(findAddressees(`${'c'.repeat(32)} hi`, addressees), { peers: [twins[0]], text: 'hi' })
})

t.test('Tab completes commands, names, uuids and groups', async (t) => {
  const words = { addressees, ownGroups: ['CHAT', 'OPS'], groups: ['CHAT', 'KITCHEN'] }
  const complete = (before: string) => completeLine(before, words)
  t.same(complete('/whi'), { start: 0, candidates: ['/whisper'], suffix: ' ' })
  t.same(complete('/w B').candidates, ['bob', 'bob two'])
  t.same(complete('/whisper bob t'), { start: 9, candidates: ['bob two'], suffix: ' ' })
  t.same(complete('/w ev').candidates, ['eve#cccccc', 'eve#dddddd'])
  t.same(complete('/w ccc').candidates, ['c'.repeat(32)])
  t.same(complete('/w bob tell EV').candidates, ['eve#cccccc', 'eve#dddddd'])
  t.same(complete('/j '), { start: 3, candidates: ['CHAT', 'KITCHEN', 'OPS'], suffix: '' })
  t.same(complete('/leave O').candidates, ['OPS'])
  t.same(complete('eve#d'), { start: 0, candidates: ['eve#dddddd'], suffix: ': ' })
  t.same(complete('hello eve#d'), { start: 6, candidates: ['eve#dddddd'], suffix: ' ' })
  t.same(complete('hello ').candidates, [])
})

t.test('ada@laptop is found as ada, unless a peer has that name', async (t) => {
  const laptop = { peer: peer('e', 'ada@laptop'), handle: 'ada@laptop' }
  t.same(findAddressees('ada hi', [laptop]), { peers: [laptop.peer], text: 'hi' })
  const ada = { peer: peer('f', 'ada'), handle: 'ada' }
  t.same(findAddressees('ada hi', [laptop, ada]).peers, [ada.peer])
})

t.test('each line of the help fits into 80 columns', async (t) => {
  t.same(
    HELP.split('\n').filter((line) => line.length > 79),
    [],
  )
})
