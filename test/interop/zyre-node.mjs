/**
 * A zyre.js node in its own process, on loopback or the interface in ZYRE_INTERFACE. Like
 * `lyre pipe`, it reads a JSON command from each line of stdin and prints its events as lines of
 * JSON, so tests can control both in the same way.
 *
 *   node zyre-node.mjs [--zmtp-3.0] NAME BEACON_PORT [GROUP...]
 *
 * With --zmtp-3.0 it uses libzmq 4.3.2, the last version without PING.
 *
 * Commands: {"join":"G"} {"leave":"G"} {"shout":"G","content":C} {"whisper":"UUID or
 * name","content":C} {"peers":true} {"stop":true}, where C is a string or {"base64":"..."}. The end
 * of stdin also stops the node. Events: start, enter, exit, expired, join, leave, whisper, shout,
 * stop, error; replies: peers.
 *
 * Differences of zyre.js 1.3.0 that tests depend on: a message has one content frame; it reports
 * `join` for the groups of a HELLO before `enter`; it reports `expired` and then `exit`; it counts
 * sequences modulo 65,535; on stop it sends the port-0 beacon and no GOODBYE.
 */

import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'

// zyre.js needs zeromq 5, which has no binaries for Node.js 20. zeromq 6 contains a compatible
// module, which this loader returns for the name that zyre.js requires.
const require = createRequire(import.meta.url)
const args = process.argv.slice(2)
const isOld = args[0] === '--zmtp-3.0'
const zeromq5 = require(isOld ? 'zeromq-4.3.2/v5-compat' : 'zeromq/v5-compat')
const id = require.resolve('zeromq')
require.cache[id] = { id, loaded: true, exports: zeromq5 }

// zeromq 6 unbinds in another thread, while a pending receive uses the socket in this one. Sockets
// of libzmq are not thread-safe, so that can abort the process. zyre.js unbinds only right before
// close(), which also frees the port.
zeromq5.Socket.prototype.unbind = function (_address, callback) {
  process.nextTick(callback)
  return this
}

const Zyre = require('zyre.js')

const [name, beaconPort, ...groups] = isOld ? args.slice(1) : args
if (name === undefined || !(Number(beaconPort) > 0)) {
  console.error('usage: node zyre-node.mjs [--zmtp-3.0] NAME BEACON_PORT [GROUP...]')
  process.exit(2)
}

const firstPort = 10_000 + (process.pid % 20_000)
const node = new Zyre({
  name,
  iface: process.env.ZYRE_INTERFACE ?? '127.0.0.1',
  bport: Number(beaconPort),
  // zyre.js looks for a free port from here on and binds it later. Different first ports keep two
  // nodes that start at the same time from choosing the same one. All are below the range of
  // ephemeral ports.
  port: firstPort,
  binterval: 250,
  headers: { 'X-SOFTWARE': 'zyre.js' },
})
node.setEncoding(null)

function tell(line) {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}

function event(type, uuid, peerName, rest = {}) {
  tell({ event: type, time: Date.now(), uuid, name: peerName, ...rest })
}

/** Text if the bytes are UTF-8, otherwise base64. */
function toJson(bytes) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return { base64: bytes.toString('base64') }
  }
}

function fromJson(content) {
  return typeof content === 'string' ? content : Buffer.from(content.base64, 'base64')
}

function uuidOf(wanted) {
  const peers = Object.entries(node.getPeers())
  return peers.find(([uuid, peer]) => uuid === wanted || peer.name === wanted)?.[0] ?? wanted
}

node.on('connect', (uuid, peer, headers) => event('enter', uuid, peer, { headers }))
node.on('disconnect', (uuid, peer) => event('exit', uuid, peer))
node.on('expired', (uuid, peer) => event('expired', uuid, peer))
node.on('join', (uuid, peer, group) => event('join', uuid, peer, { group }))
node.on('leave', (uuid, peer, group) => event('leave', uuid, peer, { group }))
node.on('whisper', (uuid, peer, bytes) =>
  event('whisper', uuid, peer, { content: [toJson(bytes)] }),
)
node.on('shout', (uuid, peer, bytes, group) =>
  event('shout', uuid, peer, { group, content: [toJson(bytes)] }),
)

let stopping = false
async function stop() {
  if (stopping) return
  stopping = true
  await node.stop()
  event('stop', node.getIdentity(), name)
  // Sockets of vanished peers keep libzmq alive, so the process has to exit.
  process.exit(0)
}

function obey(line) {
  const command = JSON.parse(line)
  if ('join' in command) node.join(command.join)
  else if ('leave' in command) node.leave(command.leave)
  else if ('shout' in command) node.shout(command.shout, fromJson(command.content))
  else if ('whisper' in command) node.whisper(uuidOf(command.whisper), fromJson(command.content))
  else if ('peers' in command) tell({ reply: 'peers', peers: node.getPeers() })
  else if ('stop' in command) stop()
  else throw new Error('no such command')
}

await node.start()
for (const group of groups) node.join(group)
event('start', node.getIdentity(), name, { firstPort, endpoint: node._zyreNode._endpoint })

const lines = createInterface({ input: process.stdin })
lines.on('line', (line) => {
  try {
    obey(line)
  } catch (error) {
    tell({ event: 'error', time: Date.now(), message: String(error), line })
  }
})
lines.on('close', stop)
process.on('SIGTERM', stop)
