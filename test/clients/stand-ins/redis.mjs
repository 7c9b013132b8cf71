// Knows just enough of Redis for a handshake and GET. Each command has to fit into one packet.

import { createServer } from 'node:net'
import { ANSWER } from './answer.mjs'

const bulk = (text) => `$${text.length}\r\n${text}\r\n`
const REPLIES = new Map([
  ['HELLO', `%1\r\n${bulk('proto')}:3\r\n`],
  ['INFO', bulk('loading:0')],
  ['GET', bulk(ANSWER)],
])
const COMMAND = /\*\d+\r\n\$\d+\r\n(\w+)/g

createServer((socket) => {
  socket.on('error', () => {})
  socket.on('data', (chunk) => {
    for (const [, name] of String(chunk).matchAll(COMMAND))
      socket.write(REPLIES.get(name.toUpperCase()) ?? '+OK\r\n')
  })
}).listen(6379)
