// Plays one side of a script with the module in its argument, which is `zeromq` or `lyre/zeromq`.
// lazy-scripts.ts describes the commands.

import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

const zeromq = createRequire(import.meta.url)(process.argv[2])
const RETRY_MS = 10
let socket
let sending = Promise.resolve()
let events = []
process
  .removeAllListeners('warning')
  .on('warning', ({ message }) => events.push({ warning: message }))

/** It reads for as long as the socket is open, and a server repeats each request as its reply. */
async function read(own, { isServer }) {
  while (!own.closed) {
    const frames = await own.receive().catch(() => sleep(RETRY_MS))
    const text = String(frames?.at(-1))
    if (!/^(re )?m\d/.test(text)) continue
    events.push({ got: text })
    if (isServer) await own.send([...frames.slice(0, -1), `re ${text}`]).catch(() => {})
  }
}

const VERBS = {
  async open({ side, address, binds }) {
    socket = new zeromq[side.type]({ linger: 200, ...side.options })
    sending = Promise.resolve()
    // libzmq frees the port of a closed socket in its own thread.
    while (binds && (await socket.bind(address).catch(() => 'busy')) === 'busy')
      await sleep(RETRY_MS)
    if (!binds) socket.connect(address)
    if (side.type === 'Subscriber') socket.subscribe()
    if (side.type === 'XSubscriber') await socket.send('\x01')
    if (socket.receive !== undefined) void read(socket, side)
  },
  close() {
    socket?.close()
  },
  send({ side, texts, blockMs }) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs)
    const own = socket
    for (const text of texts) {
      sending = sending.then(() => own.send([...(side.envelope ?? []), text])).catch(() => {})
    }
  },
  end() {
    VERBS.close()
    const result = events
    events = []
    return result
  },
}

for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line)
  const result = await VERBS[command.verb](command)
  process.stdout.write(`${JSON.stringify({ id: command.id, result })}\n`)
}
process.exit()
