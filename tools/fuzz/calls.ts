/**
 * Messages of calls and of live values: any frames are a message or are refused, and intact data
 * arrive as they are.
 */

import { isDeepStrictEqual } from 'node:util'
import {
  type CallMessage,
  decodeCallMessage,
  encodeCallMessage,
  measureCallMessage,
} from '../../protocol/services/calls.ts'
import {
  decodeValue,
  decodeValues,
  encodeValue,
  encodeValues,
} from '../../protocol/values/values.ts'
import type { Frames } from '../../protocol/zre/zre.ts'
import { damage, drawData } from './json-texts.ts'
import type { Random } from './random.ts'
import { expect, hex, ruleOf, type Target } from './trial.ts'

const TAGS = [
  'Date',
  'bigint',
  'number',
  'undefined',
  'Map',
  'Set',
  'Error',
  'Buffer',
  'Int32Array',
]

export const callsTarget = targetOf('calls', drawCall, checkCall)
export const valuesTarget = targetOf('values', drawValues, checkValues)

function targetOf(
  name: string,
  draw: (random: Random) => Frames,
  check: (frames: Frames) => void,
): Target {
  return {
    name,
    share: 3,
    stepsMax: 64,
    replay: (octets) => check([octets]),
    begin: (_, tally) => ({
      over: false,
      step(random) {
        const frames = draw(random).map((frame) => damaged(random, frame))
        if (random.once(16)) frames.splice(random.below(frames.length), 1)
        tally.inputs++
        tally.note?.(frames.map(hex).join(' '))
        check(frames)
      },
      end() {},
    }),
  }
}

function damaged(random: Random, frame: Uint8Array): Uint8Array {
  let text = damage(random, Buffer.from(frame).toString('latin1'), 4)
  // The data of one type under the tag of another.
  if (random.once(4)) text = text.replace(/"~+\w+"/, `"~${random.pick(TAGS)}"`)
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'))
  if (random.once(8)) bytes[random.below(bytes.length)] = random.below(256)
  return bytes
}

/** An intact message is also checked here, because its data are known. */
function drawCall(random: Random): Frames {
  const bytes = new Uint8Array(random.below(9))
  const data = JSON.parse(JSON.stringify(drawData(random)))
  const beyond = [
    new Date(7),
    2n ** 70n,
    undefined,
    new Map([[data, new Set([bytes])]]),
    new Int32Array(2),
  ]
  const value = [data, bytes, random.pick(beyond)].slice(random.below(3))

  const id = random.u32()
  const running = random.below(9)
  const message = random.pick<CallMessage>([
    { type: 'call', id, service: 'a', method: 'b', value, isIdempotent: random.once(2) },
    { type: 'result', id, running, value },
    { type: 'value', id, value },
    { type: random.pick(['cancel', 'stream'] as const), id },
    { type: 'more', id, count: random.u32() },
    { type: 'end', id, running },
    { type: random.pick(['error', 'refusal'] as const), id, running, code: 'busy', text: 'no' },
    { type: 'services', id: 0, running, value: ['a'] },
    { type: 'catalog', id: 0, roomBytes: id, value: [{ name: 'a', methods: ['b'] }] },
  ])

  const frames = encodeCallMessage(message)
  expect(
    isDeepStrictEqual(dataOf(decodeCallMessage(frames)), dataOf(message)),
    'data arrive as they are',
  )
  return frames
}

function dataOf(message: CallMessage | undefined): unknown {
  return message !== undefined && 'value' in message ? message.value : message?.type
}

function checkCall(frames: Frames): void {
  const head = measureCallMessage(frames)
  // A node parses nothing that is nested more deeply.
  if (head !== undefined && head.json.depth > 1_000) return
  const message = decodeCallMessage(frames)
  expect(message === undefined || head?.type === message.type, 'each message can be measured')
  expect(Object.keys(Object.prototype).length === 0, 'no message reaches a prototype')
}

function drawValues(random: Random): Frames {
  const entries = Array.from({ length: random.below(4) }, (_, index) => {
    const value = random.once(4) ? new Uint8Array(random.below(9)) : drawData(random)
    const data = random.once(8) ? undefined : encodeValue(value)
    return { key: `key ${index}`, data, ageMs: random.u32(), keepMs: random.u32() }
  })
  return [encodeValues({ isAll: random.once(2), entries })]
}

function checkValues(frames: Frames): void {
  ruleOf(() => {
    const { entries } = decodeValues(frames)
    expect(new Set(entries.map(({ key }) => key)).size === entries.length, 'each key is there once')
    // It throws if a value is too deep for the programs that get it.
    for (const { data } of entries) if (data !== undefined) JSON.stringify(decodeValue(data))
  })
}
