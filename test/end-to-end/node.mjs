/**
 * A node in its own process: `node node.mjs '{"name":"bob","beaconPort":12345}'`, with the options
 * of createLyre() and `throws`, the type of an event whose handler throws. It prints its events as
 * lines of JSON and executes lines of stdin: {"call":"shout","args":["CHAT","hello"]}. It never
 * calls exit(), so it ends when nothing keeps it alive.
 */

import { createInterface } from 'node:readline'
import { createLyre, text } from '../../dist/src/index.js'

const { throws, ...options } = JSON.parse(process.argv[2])
const lyre = createLyre({ interface: '127.0.0.1', beaconIntervalMs: 100, ...options })

function tell(line) {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}

process.on('uncaughtException', ({ message }) => tell({ event: 'uncaught', message }))
if (throws !== undefined) {
  lyre.on(throws, () => {
    throw new Error('a handler threw')
  })
}

async function tellEvents() {
  for await (const { type, peer, content, ...rest } of lyre.events()) {
    const { uuid, name } = peer ?? {}
    tell({ event: type, uuid, name, content: content?.map((frame) => text(frame)), ...rest })
  }
  input.close()
}

const input = createInterface({ input: process.stdin })
input.on('line', (line) => {
  const { call, args = [] } = JSON.parse(line)
  lyre[call](...args)
})
tellEvents()
await lyre.start()
tell({ event: 'start', uuid: lyre.uuid, name: lyre.name, endpoint: lyre.endpoint })
