// Knows just enough of PostgreSQL for a login without a password, and for simple and prepared
// queries without parameters. Each query has one row with one text.

import { createServer } from 'node:net'
import { ANSWER } from './answer.mjs'

const TEXT_TYPE = 25

function integer(bytes, value) {
  const buffer = Buffer.alloc(bytes)
  buffer.writeIntBE(value, 0, bytes)
  return buffer
}

function message(type, ...parts) {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)))
  return Buffer.concat([Buffer.from(type), integer(4, 4 + body.length), body])
}

const COLUMN = [integer(4, 0), integer(2, 0), integer(4, TEXT_TYPE), integer(2, -1), integer(4, -1)]
const COLUMNS = message('T', integer(2, 1), 'answer\0', ...COLUMN, integer(2, 0))
const ROW = message('D', integer(2, 1), integer(4, ANSWER.length), ANSWER)
const COMPLETE = message('C', 'SELECT 1\0')
const READY = message('Z', 'I')
const WELCOME = [message('R', integer(4, 0)), message('K', integer(4, 1), integer(4, 1)), READY]

/** By the type of a message. `DS` describes a statement, and `DP` a portal. */
const REPLIES = new Map([
  ['Q', [COLUMNS, ROW, COMPLETE, READY]],
  ['P', [message('1')]],
  ['B', [message('2')]],
  ['C', [message('3')]],
  ['DS', [message('t', integer(2, 0)), COLUMNS]],
  ['DP', [COLUMNS]],
  ['E', [ROW, COMPLETE]],
  ['S', [READY]],
])

function serve(socket) {
  let unread = Buffer.alloc(0)
  socket.write(Buffer.concat(WELCOME))
  socket.on('data', (chunk) => {
    unread = Buffer.concat([unread, chunk])
    while (unread.length >= 5 && unread.length > unread.readInt32BE(1)) {
      const [type, , , , , detail] = unread.toString('latin1', 0, 6)
      socket.write(Buffer.concat(REPLIES.get(type === 'D' ? type + detail : type) ?? []))
      unread = unread.subarray(1 + unread.readInt32BE(1))
    }
  })
}

createServer((socket) => socket.on('error', () => {}).once('data', () => serve(socket))).listen(
  5432,
)
