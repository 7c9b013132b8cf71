/**
 * Two roles for flow.slow.test.ts, each in its own process:
 * `node flow.mjs '{"listeners":29,"beaconPort":12345}'` starts nodes in group FLOW that count
 * received shouts. After each line on stdin they print {"event":"heard","counts":[...]}. With
 * "unread", each has an event stream that is never read. With "blocksUntil":"/a/file", the handler
 * of each shout blocks the whole process until that file exists. `node flow.mjs
 * '{"sender":{"peers":30,"bytes":1024,"waits":false},"beaconPort":12345,"options":{...}}'` starts
 * one node that shouts as fast as it can, for the time given on stdin ({"ms":3000}), or with
 * {"until":"limit"} until a peer exits with that cause. It shouts at least once. Then it prints
 * {"event":"sent"} with the resources that it used.
 */

import { existsSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { createLyre } from '../../dist/src/index.js'

const {
  listeners = 0,
  unread,
  blocksUntil,
  sender,
  beaconPort,
  options = {},
} = JSON.parse(process.argv[2])
const GROUP = 'FLOW'
const tell = (line) => process.stdout.write(`${JSON.stringify(line)}\n`)
const input = createInterface({ input: process.stdin })
const base = { interface: '127.0.0.1', beaconPort, beaconIntervalMs: 200, searchMs: 0 }
const turn = () => new Promise((resolve) => setImmediate(resolve))
const asleep = new Int32Array(new SharedArrayBuffer(4))

function block() {
  while (blocksUntil !== undefined && !existsSync(blocksUntil)) Atomics.wait(asleep, 0, 0, 10)
}

const nodes = Array.from({ length: listeners }, () => createLyre(base))
const counts = nodes.map(() => 0)
for (const [index, node] of nodes.entries()) {
  node.join(GROUP)
  node.on('shout', () => {
    counts[index]++
    block()
  })
  if (unread) node.events()
  await node.start()
}
if (listeners > 0) {
  tell({ event: 'started' })
  input.on('line', () => tell({ event: 'heard', counts }))
  input.on('close', () => {
    for (const node of nodes) node.stop()
  })
}

if (sender !== undefined) {
  const lyre = createLyre({ ...base, ...options })
  const exits = {}
  lyre.on('exit', ({ cause }) => {
    exits[cause] = (exits[cause] ?? 0) + 1
  })
  await lyre.start()
  await lyre.waitForPeers(sender.peers, { group: GROUP, timeoutMs: 60_000 })
  tell({ event: 'ready' })
  const content = new Uint8Array(sender.bytes)
  // shout() throws if a single turn of the event loop overflows a queue.
  const countPerTurn = Math.min(50, Math.ceil(500_000 / sender.bytes))
  let rssMax = 0
  for await (const line of input) {
    const { ms, until } = JSON.parse(line)
    const end = performance.now() + ms
    const isDue = () => performance.now() < end || (until !== undefined && !(exits[until] >= 1))
    for (let count = 0; count === 0 || isDue(); count++) {
      try {
        lyre.shout(GROUP, content)
      } catch (error) {
        // It is a burst until the node can see that the stalled peer no longer confirms.
        if (sender.waits || error.name !== 'UsageError') throw error
      }
      if (sender.waits && lyre.congested({ group: GROUP })) await lyre.drained({ group: GROUP })
      if (count % countPerTurn === 0) {
        rssMax = Math.max(rssMax, process.memoryUsage.rss())
        await turn()
      }
    }
    const { messages } = lyre.diagnostics()
    tell({ event: 'sent', rssMax, exits, messages })
  }
  // On a busy machine, the listeners need more than a second to confirm the last shouts.
  await lyre.stop({ lingerMs: 60_000 })
}
