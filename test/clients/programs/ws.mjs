import { WebSocket } from 'ws'

function dial() {
  const socket = new WebSocket('ws://server:8080', { handshakeTimeout: 5_000 })
  const timer = setInterval(() => socket.readyState === WebSocket.OPEN && socket.send('?'), 1_000)
  socket.on('message', (answer) => console.log(String(answer))).on('error', console.error)
  socket.on('close', () => {
    clearInterval(timer)
    setTimeout(dial, 1_000)
  })
}

dial()
