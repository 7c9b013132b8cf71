/**
 * Commands of `lyre pipe` and of tabs, at nodes in a simulated network. None throws, now or in a
 * timer, and each gets its reply.
 */

import { Simulation } from '../../sim/index.ts'
import type { Lyre } from '../../src/index.ts'
import { formatLine, type JsonLine } from '../../src/json-lines/event-lines.ts'
import { MemoryLimit } from '../../src/json-lines/memory-limit.ts'
import { defineService, serve, use } from '../../src/libraries/services/index.ts'
import { PipeSession } from '../../src/pipe/session.ts'
import { parsePost } from '../../web/server/http/post-reader.ts'
import { HttpError } from '../../web/server/http-error.ts'
import { Tabs } from '../../web/server/tabs/tabs.ts'
import { LiveView } from '../../web/server/view-models/live-view.ts'
import { pack } from '../../web/shared/json-encoding.ts'
import { damage, drawData } from './json-texts.ts'
import type { Random } from './random.ts'
import { expect, type Target } from './trial.ts'

/**
 * Longer than any command of a case waits by itself. A call of the page looks for its service for 5
 * s.
 */
const CALM_MS = 6_000
const ECHO = defineService<Record<string, (...args: unknown[]) => unknown>>('echo')
const LAMP = defineService<{ set(on: boolean): unknown }>('lamp')
const TAB = 't'.repeat(16)

type Play = (lines: readonly string[], simulation: Simulation, lyre: Lyre) => Promise<void>

export const pipeTarget = targetOf('pipe', drawPipeCommand, playPipe)
export const tabTarget = targetOf('tab', drawTabCommand, playTab)

/** The steps draw the commands. They run at the end, because time has to pass between them. */
function targetOf(name: string, draw: (random: Random) => JsonLine, play: Play): Target {
  return {
    name,
    share: 1,
    stepsMax: 128,
    begin(_, tally) {
      const lines: string[] = []
      return {
        over: false,
        step(random) {
          const line = damage(random, JSON.stringify(mistyped(random, draw(random))), 8)
          lines.push(line)
          tally.inputs++
          tally.note?.(line)
        },
        async end(random) {
          const simulation = new Simulation({ seed: random.below(1_000) })
          const lyre = simulation.createLyre()
          const ada = simulation.createLyre({ name: 'ada' })
          startPeer(ada)

          await simulation.runUntil(Promise.all([lyre.start(), ada.start()]))
          await play(lines, simulation, lyre)
          await simulation.runUntil(Promise.all([lyre.stop(), ada.stop()]))
        },
      }
    },
  }
}

/** A peer that serves, and that calls back when it gets a message. */
function startPeer(ada: Lyre): void {
  async function* each(...args: unknown[]): AsyncGenerator<unknown> {
    yield* args
  }
  serve(ada, ECHO, { all: (...args) => args, each, never: () => new Promise(() => {}) })
  const lamp = use(ada, LAMP, { timeoutMs: 100 })
  const call = (): void => void lamp.set(true).catch(() => {})
  ada.on('shout', call).on('whisper', call).join('G')
}

/** Replaces some fields, at any depth, with any data. */
function mistyped(random: Random, value: unknown): unknown {
  if (random.once(16)) return drawData(random)
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, mistyped(random, item)]),
  )
}

function drawNodeCommand(random: Random): JsonLine {
  return random.pick<JsonLine>([
    { join: 'G' },
    { leave: 'G' },
    { shout: 'G', content: ['a', { base64: 'AQID' }] },
    { whisper: 'ada', content: 'a' },
    { set: 'a', value: drawData(random), group: 'G', keepMs: 7 },
    { values: true },
    { waitForPeers: random.below(4), group: 'G', timeoutMs: 7 },
    { [random.pick(['peers', 'diagnostics'])]: true },
  ])
}

function drawPipeCommand(random: Random): JsonLine {
  if (random.once(2)) return drawNodeCommand(random)
  const id = random.below(9)
  const value = drawData(random)
  const call = `echo.${random.pick(['all', 'each', 'never', 'then'])}`
  return random.pick<JsonLine>([
    { call, args: [value], id, peer: 'ada', timeoutMs: 50, idempotent: random.once(2) },
    { cancel: id },
    { services: true },
    { serve: 'lamp', methods: ['set'], oneAtATime: random.once(2) ? ['set'] : [] },
    { withdraw: 'lamp' },
    { answer: id, value, done: random.once(2) },
    { answer: id, error: { code: 'broken', message: 'no' } },
  ])
}

function drawTabCommand(random: Random): JsonLine {
  if (random.once(2)) return drawNodeCommand(random)

  const id = random.below(9)
  const isExact = random.once(2)
  const method = random.pick(['all', 'each', 'never', 'then'])
  const options = { timeoutMs: 50, findMs: 50, peer: 'ada' }
  const call = {
    service: 'echo',
    method,
    args: [drawData(random)],
    options,
    isForAll: random.once(4),
  }

  const step = random.pick(['taken', 'cancel', 'result', 'stream', 'value', 'end', 'error'])
  return random.pick<JsonLine>([
    { start: { name: 'tab', headers: { a: 'b' } } },
    { scene: { node: 'a', group: 'G', at: 7, withMessages: true } },
    {
      scene: {
        table: { version: id, passVersion: 0, nextId: id, removals: id },
        lines: [[id, 7, 0]],
      },
    },
    { invoke: { id, service: 'echo', method: random.pick(['all', 'each', 'then']), args: ['1'] } },
    { [random.pick(['nextOf', 'cancelCall'])]: id },
    { serve: { name: 'lamp', methods: { set: { oneAtATime: random.once(2) } }, isExact } },
    { withdraw: 'lamp' },
    { call: { step: 'call', id, data: pack(mistyped(random, call)) } },
    { call: { step, id, data: pack(drawData(random)) } },
  ])
}

async function playPipe(
  lines: readonly string[],
  simulation: Simulation,
  lyre: Lyre,
): Promise<void> {
  const streams = new Set<unknown>()
  const write = (line: JsonLine): void => {
    const { reply, id, done } = JSON.parse(formatLine(line))
    if (reply === 'call' && done) streams.delete(id)
    else if (reply === 'call') streams.add(id)
  }
  const leaving = new AbortController()
  const session = new PipeSession(lyre, { replies: new MemoryLimit(1), write }, leaving.signal)
  const outcomes: unknown[] = []
  for (const line of lines) {
    outcomes.push(session.handleLine(Buffer.from(line)))
    await simulation.run(2)
  }
  await simulation.run(CALM_MS)
  leaving.abort()
  await simulation.runUntil(Promise.all([...outcomes, session.stop(), session.finish()]))
  expect(streams.size === 0, 'each stream has a last reply')
}

async function playTab(
  lines: readonly string[],
  simulation: Simulation,
  lyre: Lyre,
): Promise<void> {
  const view = new LiveView(lyre)
  const facts = { invitation: null, room: null, isSealed: false, isDev: false, canAct: true }
  const tabs = new Tabs({
    ...{ clock: lyre.clock, lyre, peersMax: 1 },
    viewModel: (query) => ({ ...view.viewModel(query), ...facts }),
  })

  const open = new Map<number, string>()
  let stream = ''
  let seen = 0
  let first = 1
  tabs.addStream((event) => {
    const data = JSON.parse(Buffer.from(event).toString().slice('data:'.length))
    stream = data.stream ?? stream
    seen = data.number ?? seen
    const to = data.line?.to
    expect(to === undefined || open.delete(to), 'no command has two replies')
  })

  for (const line of ['{"start":{}}', ...lines]) {
    const head = JSON.stringify({ tab: TAB, isNew: true, stream, seen, first }).slice(0, -1)
    try {
      const post = parsePost(Buffer.from(`${head},"commands":[${line}]}`))
      for (const index of post.commands.keys()) open.set(first + index, line)
      first = tabs.handlePost(post) + 1
    } catch (error) {
      if (!(error instanceof HttpError || error instanceof SyntaxError)) throw error
    }
    await simulation.run(2)
  }

  await simulation.run(CALM_MS)
  await simulation.runUntil(tabs.close())
  const mayWait = (line: string): boolean => line.includes('waitForPeers')
  expect([...open.values()].every(mayWait), 'each command has a reply')
}
