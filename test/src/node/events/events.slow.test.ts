/** The memory that unread events take. */

import t from 'tap'
import { EventStream } from '../../../../src/node/events/event-stream.ts'
import type { LyreEvent } from '../../../../src/node/events/events.ts'
import { memory } from '../../../support/memory.ts'

const MIB = 2 ** 20
const PEER = {
  uuid: 'a'.repeat(32),
  name: 'alice',
  endpoint: 'tcp://127.0.0.1:9',
  headers: {},
  groups: [],
  state: 'entered',
} as const

/** Makes events of one kind with memory of their own, and how many of them exceed 4 MiB. */
const KINDS: Record<string, { readonly count: number; make(index: number): LyreEvent }> = {
  'events without anything': { count: 50_000, make: () => ({ type: 'evasive', peer: PEER }) },
  'messages without frames': { count: 50_000, make: () => whisper() },
  'names of groups': {
    count: 40_000,
    make: (index) => ({ type: 'shout', peer: PEER, group: name(index), content: [] }),
  },
  'small copies': { count: 20_000, make: () => whisper(new Uint8Array(8)) },
  'large copies': { count: 500, make: () => whisper(new Uint8Array(10_000)) },
  'small reads': { count: 10_000, make: () => whisper(view(24)) },
  'small messages of large reads': { count: 100, make: () => whisper(view(65_536)) },
  'empty frames': {
    count: 50,
    make: () => whisper(...Array.from({ length: 1_000 }, () => new Uint8Array(OCTETS, 8, 0))),
  },
  'new snapshots': {
    count: 10_000,
    make: (index) => ({ type: 'join', peer: { ...PEER, groups: [name(index)] }, group: 'A' }),
  },
  'snapshots of many groups': {
    count: 200,
    make: () => ({ type: 'join', peer: { ...PEER, groups: names(1_000) }, group: 'A' }),
  },
  'snapshots of many headers': {
    count: 500,
    make: () => {
      const headers = Object.fromEntries(names(64).map((key) => [key, name('value '.repeat(50))]))
      return { type: 'enter', peer: { ...PEER, headers } }
    },
  },
}
const OCTETS = new ArrayBuffer(8)

function whisper(...content: readonly Uint8Array[]): LyreEvent {
  return { type: 'whisper', peer: PEER, content }
}

function view(bytes: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(bytes), 8, 8)
}

/** A text that shares no memory, like one that was received. */
function name(given: number | string): string {
  return Buffer.from(`name ${given}`).toString()
}

function names(length: number): string[] {
  return Array.from({ length }, (_, index) => name(index))
}

t.test('unread events of any kind stay below eventBytesMax', async (t) => {
  const eventBytesMax = 4 * MIB
  const used = () => memory('heapUsed') + process.memoryUsage().arrayBuffers
  for (const [kind, { count, make }] of Object.entries(KINDS)) {
    const stream = new EventStream({ eventsMax: count, eventBytesMax }, undefined, () => {})
    const before = used()
    for (let index = 0; index < count; index++) stream.push(make(index))
    const grown = used() - before
    t.ok(grown < 1.1 * eventBytesMax, `${kind}: ${grown} octets`)
    stream.end()
    let last = ''
    for await (const { type } of stream) last = type
    t.equal(last, 'overrun', kind)
  }
})
