// Uses node:net in the ways that programs do, and prints one line for each with what it saw. It
// runs on real Node.js and in the simulator, and both have to print the same.

import { once } from 'node:events'
import net from 'node:net'
import { pipeline } from 'node:stream/promises'

const HOST = '127.0.0.1'
const EVENTS = ['connect', 'ready', 'end', 'finish', 'timeout', 'error', 'close']
/** More than the buffers of any system hold. */
const FLOOD_BYTES = 32_000_000

const event = (emitter, name) => new Promise((resolve) => emitter.once(name, resolve))
const fieldsOf = ({ code, syscall, errno }) => [code, syscall, errno].filter(Boolean).join(' ')

/** Resolves with the events of a socket, once it has closed. */
function eventsOf(socket) {
  const seen = []
  const note = (name, value) =>
    seen.push(value === undefined ? name : `${name} ${value.code ? fieldsOf(value) : value}`)
  for (const name of EVENTS) socket.on(name, (value) => note(name, value))
  return event(socket, 'close').then(() => seen)
}

/** Unlike a loop over the socket, this does not destroy it at the end. */
async function textOf(socket) {
  let text = ''
  await event(
    socket.on('data', (chunk) => (text += chunk)),
    'end',
  )
  return text
}

async function listen(options = {}, listener = undefined) {
  const server = net.createServer(options, listener).listen(0, HOST)
  await once(server, 'listening')
  return [server, server.address().port]
}

async function pair(serverOptions = {}, clientOptions = {}) {
  const [server, port] = await listen(serverOptions)
  const client = net.connect({ port, host: HOST, ...clientOptions })
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')])
  server.close()
  return [client, accepted]
}

async function closedPort() {
  const [server, port] = await listen()
  await once(server.close(), 'close')
  return port
}

function thrownBy(act) {
  try {
    act()
  } catch (error) {
    return `${error.name} ${error.code}`
  }
}

const CASES = {
  async 'an echo of what was written before the connection'() {
    const [server, port] = await listen({}, (socket) => socket.pipe(socket))
    const client = net.connect(port, HOST)
    const before = [client.connecting, client.pending, client.readyState, client.remotePort]
    const events = eventsOf(client)
    client.write('one ')
    client.end(Buffer.from('two'))
    const result = [before, await textOf(client), await events]
    server.close()
    return [...result, client.bytesRead, client.bytesWritten, client.readyState]
  },

  async 'the addresses of both ends'() {
    const [client, accepted] = await pair()
    const { address, family } = client.address()
    const seen = [
      address,
      family,
      client.remoteAddress,
      client.remoteFamily,
      accepted.remoteAddress,
    ]
    const ports = [client.localPort - accepted.remotePort, client.remotePort - accepted.localPort]
    const states = [client.readyState, client.pending, accepted instanceof net.Socket]
    for (const socket of [client, accepted]) socket.destroy()
    return [seen, ports, states]
  },

  async 'a refused connection'() {
    const port = await closedPort()
    const client = net.connect(port, HOST)
    const events = eventsOf(client)
    const written = new Promise((resolve) => client.write('lost', resolve))
    const error = await event(client, 'error')
    const isExact = error.message === `connect ECONNREFUSED ${HOST}:${port}` && error.port === port
    return [await events, isExact, error.address, (await written) instanceof Error]
  },

  async 'one socket that connects again after a refusal and after a close'() {
    const [server, port] = await listen({}, (socket) => socket.end('hello'))
    const client = new net.Socket().on('error', () => {})
    const seen = []
    // Node.js 26 does not begin to read for a listener that is added while the socket is closed.
    client.on('data', (chunk) => seen.push(String(chunk)))
    await event(client.connect(await closedPort(), HOST), 'close')
    for (const _ of [1, 2]) await event(client.connect(port, HOST), 'close')
    server.close()
    return seen
  },

  async 'the end of a peer closes a socket'() {
    const [client, accepted] = await pair()
    const events = [client, accepted].map(eventsOf)
    client.resume()
    accepted.resume().end('bye')
    return Promise.all(events)
  },

  async 'a write after the end of the peer'() {
    const [client, accepted] = await pair()
    accepted.resume().end()
    await event(client.resume(), 'close')
    const error = await new Promise((resolve) => client.write('late', resolve))
    return [error.code, error.message]
  },

  async 'a half-closed socket still gets its answer'() {
    const [client, accepted] = await pair({ allowHalfOpen: true })
    const events = [client, accepted].map(eventsOf)
    const answer = textOf(client)
    client.end('question')
    const question = await textOf(accepted)
    await new Promise(setImmediate)
    const states = [client.readyState, accepted.readyState]
    accepted.end(`answer to ${question}`)
    return [await answer, states, await Promise.all(events)]
  },

  async 'writes to a peer that has closed its socket'() {
    const [client, accepted] = await pair({}, { allowHalfOpen: true })
    const events = eventsOf(client)
    accepted.destroy()
    await event(client.resume(), 'end')
    const timer = setInterval(() => client.write('anybody?'), 5)
    return events.finally(() => clearInterval(timer))
  },

  async 'a reset'() {
    const [client, accepted] = await pair()
    const events = [client, accepted].map(eventsOf)
    accepted.resetAndDestroy()
    return Promise.all(events)
  },

  async 'a destroy with and without an error'() {
    const [client, accepted] = await pair()
    const events = [client, accepted].map(eventsOf)
    client.destroy(Object.assign(new Error('mine'), { code: 'MINE' }))
    const error = await new Promise((resolve) => client.write('late', resolve))
    return [await Promise.all(events), error.code]
  },

  async 'a destroy while it connects'() {
    const [server, port] = await listen({}, (socket) => socket.on('error', () => {}).destroy())
    const client = net.connect(port, HOST)
    const events = eventsOf(client.destroy())
    return events.finally(() => server.close())
  },

  async 'a timeout leaves the socket open, and comes again after traffic'() {
    const [client, accepted] = await pair()
    await new Promise((resolve) => client.resume().setTimeout(10, resolve))
    const state = client.readyState
    accepted.write('more')
    await event(client, 'timeout')
    const { timeout } = client
    for (const socket of [client, accepted]) socket.destroy()
    return [state, timeout]
  },

  async 'a timeout ends when its socket closes'() {
    const [server, port] = await listen({}, (socket) => setTimeout(() => socket.end(), 50))
    const client = new net.Socket().setTimeout(10).resume()
    await event(client.connect(port, HOST), 'close')
    const events = await eventsOf(client.connect(port, HOST))
    server.close()
    return [events, client.timeout]
  },

  async 'wrong timeouts'() {
    const socket = new net.Socket()
    const calls = [['5000'], [], [Number.NaN], [-1], [1 / 0], [0, 'listener'], [0, null], [0]]
    return calls.map((args) => thrownBy(() => socket.setTimeout(...args)))
  },

  async 'a type of service, if Node.js has it'() {
    const socket = new net.Socket()
    const thrown = [160, 256, '1'].map((type) => thrownBy(() => socket.setTypeOfService(type)))
    return [thrown, socket.getTypeOfService?.()]
  },

  async 'a buffer of its own, with a pause'() {
    const seen = []
    const buffer = Buffer.alloc(4)
    const callback = (length, given) => {
      seen.push(given === buffer && buffer.toString('utf8', 0, length))
      if (seen.length > 1) return true
      setTimeout(() => seen.push('resumed') && client.resume(), 20)
      return false
    }
    const [client, accepted] = await pair({}, { onread: { buffer, callback } })
    client.on('data', () => seen.push('data')).on('end', () => seen.push('end'))
    await new Promise(setImmediate)
    accepted.resume().end('one two six')
    await event(client, 'close')
    return [seen, client.bytesRead]
  },

  async 'a new buffer for each read'() {
    const kept = []
    const callback = (length, buffer) => kept.push(buffer.subarray(0, length))
    const [client, accepted] = await pair(
      {},
      { onread: { buffer: () => Buffer.alloc(2), callback } },
    )
    accepted.resume().end('abcde')
    await event(client, 'close')
    return kept.map(String)
  },

  async 'a reader that pauses holds up its writer'() {
    const [client, accepted] = await pair({ pauseOnConnect: true })
    const hasRoom = client.write(Buffer.alloc(FLOOD_BYTES))
    await new Promise((resolve) => setTimeout(resolve, 20))
    const stuck = [client.writableNeedDrain, client.writableLength, accepted.bytesRead]
    let largest = 0
    accepted.on('data', ({ length }) => (largest = Math.max(largest, length))).resume()
    await once(client, 'drain')
    await once(client.end().resume(), 'close')
    return [hasRoom, stuck, accepted.bytesRead, largest <= 65_536]
  },

  async 'a socket that nobody reads takes little'() {
    const [client, accepted] = await pair()
    const events = eventsOf(client)
    client.write(Buffer.alloc(FLOOD_BYTES))
    await new Promise((resolve) => setTimeout(resolve, 20))
    const isLittle = accepted.bytesRead < 300_000
    accepted.destroy()
    const [error, close] = (await events).slice(-2)
    return [isLittle, /^error (ECONNRESET|EPIPE) /.test(error), close]
  },

  async 'a pipeline and a loop'() {
    const [client, accepted] = await pair()
    const sending = pipeline(['a', 'ü', 'c'], client)
    let text = ''
    for await (const chunk of accepted.setEncoding('utf8')) text += chunk
    await sending
    client.destroy()
    return text
  },

  async 'a signal'() {
    const aborter = new AbortController()
    const [client, accepted] = await pair({}, { signal: aborter.signal })
    const events = eventsOf(client)
    aborter.abort()
    return events.finally(() => accepted.destroy())
  },

  async 'a port that is taken, and an address of another machine'() {
    const [server, port] = await listen()
    const taken = await event(net.createServer().listen(port, HOST), 'error')
    const foreign = await event(net.createServer().listen(port, '192.0.2.1'), 'error')
    const again = thrownBy(() => server.listen(0))
    server.close()
    const describe = (error) => [fieldsOf(error), error.message.replace(port, 'PORT')]
    return [describe(taken), describe(foreign), again]
  },

  async 'a server closes after its last connection'() {
    const [server, port] = await listen()
    const client = net.connect(port, HOST).resume()
    const [accepted] = await once(server, 'connection')
    const count = await new Promise((resolve) => server.getConnections((_, one) => resolve(one)))
    const closing = new Promise((resolve) => server.close(resolve))
    const seen = [count, server.listening, server.address()]
    seen.push((await event(net.connect(port, HOST), 'error')).code, accepted.readyState)
    accepted.end()
    seen.push(await closing, (await new Promise((resolve) => server.close(resolve))).code)
    client.destroy()
    return seen
  },

  async 'a server drops connections beyond its limit'() {
    const [server, port] = await listen({}, (socket) => socket.resume())
    server.maxConnections = 1
    const first = net.connect(port, HOST)
    await once(server, 'connection')
    const second = eventsOf(net.connect(port, HOST))
    await once(server, 'drop')
    first.destroy()
    server.close()
    return second
  },

  async 'wrong calls'() {
    const unconnected = net.Socket().on('error', () => {})
    const states = [unconnected.pending, unconnected.readyState, unconnected.address()]
    const error = await new Promise((resolve) => unconnected.write('early', resolve))
    const ports = [70_000, { port: 'http' }, {}].map((port) => thrownBy(() => net.connect(port)))
    return [states, error.code, ports, thrownBy(() => net.Server().listen(-1))]
  },
}

for (const [name, play] of Object.entries(CASES))
  console.log(`${name}: ${JSON.stringify(await play())}`)
console.log('done')
