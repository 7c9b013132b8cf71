/** The rooms that a command names. */

import t from 'tap'
import {
  splitRoom,
  splitRoomList,
  splitRoomsToLeave,
} from '../../../../cli/subcommands/chat/room-argument.ts'

const KNOWN = ['CHAT', '#ops', '#ops team', '#x,#y']

t.test('the longest known #room is split from the text behind it', async (t) => {
  t.same(splitRoom('#ops', KNOWN), { room: '#ops', text: '' })
  t.same(splitRoom('#ops  at five', KNOWN), { room: '#ops', text: 'at five' })
  t.same(splitRoom('#ops team at five', KNOWN), { room: '#ops team', text: 'at five' })
})

t.test('a room without # counts if it stands alone', async (t) => {
  t.same(splitRoom('CHAT', KNOWN), { room: 'CHAT', text: '' })
})

t.test('any other beginning is text', async (t) => {
  for (const text of ['', '#1 is the pump', '#OPS x', '#ops: x', 'CHAT is open', 'see #ops'])
    t.strictSame(splitRoom(text, KNOWN), { room: undefined, text })
})

t.test('commas separate rooms if each begins with #, and no room has the whole name', async (t) => {
  t.same(splitRoomList('#a,#b, #c', KNOWN), ['#a', '#b', '#c'])
  for (const name of ['', 'a,b', '#a,b', '#x,#y']) t.same(splitRoomList(name, KNOWN), [name])
})

t.test('/part takes the list of /join, and a farewell behind it names no room', async (t) => {
  const known = [...KNOWN, '#dev']
  for (const [typed, rooms] of [
    ['#ops,#dev', ['#ops', '#dev']],
    ['#ops , #ops team,#unknown', ['#ops', '#ops team', '#unknown']],
    ['#ops,#dev good night, all', ['#ops', '#dev']],
    ['#ops bye, #dev is better', ['#ops']],
    ['#x,#y', ['#x,#y']],
    ['a,b', ['a,b']],
    ['', ['']],
  ] as const) {
    t.same(splitRoomsToLeave(typed, known), rooms, typed)
  }
})
