import { WebSocketServer } from 'ws'
import { ANSWER } from './answer.mjs'

new WebSocketServer({ port: 8080 }).on('connection', (socket) => {
  socket.on('message', () => socket.send(ANSWER)).on('error', () => {})
})
