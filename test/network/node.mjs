/**
 * A node that talks: `node node.mjs '{"name":"alice"}'`, with the options of createLyre(). It
 * prints its events as lines of JSON, except whispers, which it counts, and executes lines of stdin
 * such as {"call":"talk"}:
 *
 * talk      whispers a number to each peer every 20 ms: 1, 2, 3, ... for each of them separately
 * pour      whispers numbers with up to 300 KB to each of its present peers, as fast as they read
 * hush      ends both
 * mark      restarts the measurement of the longest pause
 * report    prints {"event":"report"} with the numbers sent and received, peers, and diagnostics()
 *
 * It can also call methods of the node: {"call":"join","args":["CHAT"]}.
 */

import { createInterface } from 'node:readline'
import { createLyre, text } from '../../dist/src/index.js'

const lyre = createLyre(JSON.parse(process.argv[2]))
/** By uuid: the last number sent, and the numbers received. */
const said = {}
const heard = {}
let talking
let pouring = false
const FILLER = new Uint8Array(300_000)

function tell(line) {
  process.stdout.write(`${JSON.stringify({ at: Date.now(), ...line })}\n`)
}

function hear(uuid, number) {
  const now = Date.now()
  heard[uuid] ??= { count: 0, last: 0, doubled: 0, late: 0, pauseMs: 0, at: now, seen: new Set() }
  const story = heard[uuid]
  if (story.seen.has(number)) story.doubled++
  else if (number < story.last) story.late++
  story.seen.add(number)
  story.count++
  story.last = Math.max(story.last, number)
  story.pauseMs = Math.max(story.pauseMs, now - story.at)
  story.at = now
}

function say(uuid, filler = []) {
  const number = (said[uuid] ?? 0) + 1
  if (lyre.whisper(uuid, [String(number), ...filler]) > 0) said[uuid] = number
}

async function pourTo(uuid) {
  while (pouring && lyre.peer(uuid) !== undefined) {
    say(uuid, [FILLER.subarray(0, Math.random() ** 4 * FILLER.length)])
    await lyre.drained({ peer: uuid })
  }
}

const CALLS = {
  talk() {
    talking ??= setInterval(() => {
      for (const { uuid } of lyre.peers()) say(uuid)
    }, 20)
  },
  pour() {
    pouring = true
    for (const { uuid } of lyre.peers()) pourTo(uuid)
  },
  hush() {
    pouring = false
    clearInterval(talking)
    talking = undefined
  },
  mark() {
    for (const story of Object.values(heard)) Object.assign(story, { pauseMs: 0, at: Date.now() })
  },
  report() {
    const stories = Object.entries(heard).map(([uuid, { seen: _, ...story }]) => [uuid, story])
    const diagnostics = lyre.diagnostics()
    tell({ event: 'report', said, heard: Object.fromEntries(stories), diagnostics })
  },
}

async function tellEvents() {
  for await (const { type, peer, content, ...rest } of lyre.events()) {
    const { uuid, name, endpoint } = peer ?? {}
    if (type === 'whisper') {
      hear(uuid, Number(text(content[0])))
      continue
    }
    const words = content?.map((frame) => text(frame))
    tell({ event: type, uuid, name, endpoint, content: words, ...rest })
  }
  input.close()
}

const input = createInterface({ input: process.stdin })
input.on('line', (line) => {
  const { call, args = [] } = JSON.parse(line)
  if (call in CALLS) CALLS[call]()
  else lyre[call](...args)
})
tellEvents()
await lyre.start()
const { uuid, name, endpoint } = lyre
tell({ event: 'start', uuid, name, endpoint })
