/** Rooms keep lines, and count missed and unread ones. */

import t from 'tap'
import { ROOM_LINES_MAX, Rooms } from '../../../cli/shared/chat-rooms.ts'
import { wholeList } from '../../support/list-patterns.ts'

const line = (text: string) => ({ at: 0, text })
const MESSAGE = { message: true }

function startRooms(...groups: string[]): Rooms {
  const rooms = new Rooms()
  for (const group of groups) rooms.add(group)
  return rooms
}

t.test('messages in the current room are shown, others wait and are counted', async (t) => {
  const rooms = startRooms('CHAT', 'OPS')
  t.equal(rooms.keep('CHAT', line('here'), MESSAGE), true)
  t.equal(rooms.keep('OPS', line('a notice')), false)
  t.equal(rooms.keep('OPS', line('there'), MESSAGE), false)
  t.match(
    rooms.list(),
    wholeList([{ unreadCount: 0 }, { group: 'OPS', unreadCount: 1, named: false }]),
  )
  t.same(rooms.enter('OPS'), { lines: [line('a notice'), line('there')], droppedCount: 0 })
  t.equal(rooms.current, 'OPS')
  t.match(rooms.list(), wholeList([{ unreadCount: 0 }, { unreadCount: 0 }]))
  t.same(rooms.enter('CHAT').lines, [], 'that was shown')
  t.same(rooms.newest('OPS', 1), [line('there')])
  t.equal(rooms.keep('NONE', line('nowhere')), false)
})

t.test('a room keeps its newest lines and counts the dropped ones', async (t) => {
  const rooms = startRooms('CHAT', 'OPS')
  for (let count = 0; count < ROOM_LINES_MAX + 7; count++) {
    rooms.keep('OPS', line(String(count)), MESSAGE)
  }
  const { lines, droppedCount } = rooms.enter('OPS')
  t.equal(droppedCount, 7)
  t.equal(lines.length, ROOM_LINES_MAX)
  t.same(lines[0], line('7'))
  for (let count = 0; count < 100; count++) rooms.keep('CHAT', line('x'.repeat(10_000)), MESSAGE)
  t.equal(rooms.enter('CHAT').lines.length, 50, 'nor more characters than it may')
})

t.test('/next goes to a room that mentions us, else to an unread one', async (t) => {
  const rooms = startRooms('A', 'B', 'C', 'D')
  t.equal(rooms.nextUnread(), undefined)
  rooms.keep('B', line('a notice'))
  t.equal(rooms.nextUnread(), 'B')
  rooms.keep('C', line('said'), MESSAGE)
  t.equal(rooms.nextUnread(), 'C')
  rooms.keep('D', line('ada'), { message: true, named: true })
  t.equal(rooms.nextUnread(), 'D')
})

t.test('leaving a room returns to the previous one', async (t) => {
  const rooms = startRooms('A', 'B', 'C')
  rooms.enter('B')
  rooms.remove('C')
  t.equal(rooms.current, 'B')
  rooms.remove('B')
  t.equal(rooms.current, 'A')
  rooms.remove('A')
  t.equal(rooms.current, undefined)
  t.same(rooms.list(), [])
})

t.test('an own line to another room hides none of the lines that wait there', async (t) => {
  const rooms = startRooms('CHAT', 'OPS')
  rooms.keep('OPS', line('greeting'), { shown: true })
  rooms.keep('OPS', line('question'), MESSAGE)
  rooms.keep('OPS', line('remark'), { shown: true })
  t.equal(rooms.list()[1].unreadCount, 1)
  t.same(rooms.enter('OPS').lines, [line('question'), line('remark')])
})
