// The demonstration without a terminal plays a conversation. It sends messages, shows the events,
// and checks that every expected line arrives.

import { setTimeout as pause } from 'node:timers/promises'
import { type Lyre, type LyreEvent, type OverrunEvent, text } from '../../../src/index.ts'
import { eventToJson, formatLine, type JsonLine } from '../../../src/json-lines/event-lines.ts'
import { EventFormatter, hintsOf } from '../../shared/event-formatter.ts'
import { Output } from '../../terminal/output.ts'
import { colourDepth } from '../../terminal/terminal.ts'
import { COMPANIONS, DEMO_GROUP } from './companion.ts'
import type { CompanionProcesses } from './companion-processes.ts'

/** Limit for the conversation, so that the demonstration ends within 15 s. */
const CONVERSATION_TIMEOUT_MS = 11_000
/** Pause before each message, so that a person can follow. */
const PAUSE_MS = 700

interface ScriptContext {
  readonly lyre: Lyre
  readonly companions: CompanionProcesses
  readonly port: number
  readonly signal: AbortSignal
  /** Whether to write lines of JSON instead of text. */
  readonly json: boolean
}

/** @returns 0 if every line arrived, else 1. */
export async function runScript({
  lyre,
  companions,
  port,
  signal,
  json,
}: ScriptContext): Promise<number> {
  const stopped = new AbortController()
  const stop = (reason: string) => stopped.abort(new Error(reason))
  signal.addEventListener('abort', () => stop('it was interrupted'))
  companions.watch(stop)

  const output = new Output(process.stdout, () => stop('nobody reads the output'))
  const formatter = new EventFormatter(lyre, { depth: colourDepth() })
  const print = (line: string) => json || output.write(`${line}\n`)
  const printJson = (line: JsonLine) => json && output.write(formatLine(line))
  const script = new Script(lyre, { print, signal: stopped.signal })

  print(formatter.notice(`three nodes on this machine, beacon port ${port}:`))
  print(formatter.notice(`${lyre.name} (process ${process.pid}), ${companions.names}`))

  lyre.join(DEMO_GROUP)
  const shown = show(lyre, (event) => {
    print(formatter.describe(event))
    printJson(eventToJson(event, Date.now()))
    script.handleEvent(event)
  })

  await lyre.start()
  const timer = setTimeout(() => stop('it took too long'), CONVERSATION_TIMEOUT_MS)
  const failure = await script.play()
  clearTimeout(timer)

  const diagnostics = lyre.diagnostics()
  await companions.end()
  await lyre.stop()
  await shown

  const { missing, count } = script
  const passed = failure === undefined && missing.length === 0 && !output.broken
  const why = [failure, companions.errors, ...hintsOf(diagnostics)].filter((line) => line)
  printJson({ reply: 'demo', passed, lines: count, missing, ...(!passed && { why }) })
  if (passed) {
    print(formatter.notice(`all ${count} lines of this conversation arrived`))
    return 0
  }

  const lines = missing.map((line) => `missing: ${line}`)
  for (const line of [...lines, ...why]) print(formatter.notice(String(line)))
  return 1
}

async function show(lyre: Lyre, handle: (event: Event) => void): Promise<void> {
  for await (const event of lyre.events()) handle(event)
}

type Event = LyreEvent | OverrunEvent

/** An expected line. */
interface ScriptLine {
  readonly title: string
  readonly matches: (event: Event) => boolean
}

/** A message to one companion or to all, and the lines that have to arrive before the next one. */
interface Step {
  readonly to?: string
  readonly text?: string
  readonly lines: readonly ScriptLine[]
}

function stepsFor(userName: string): Step[] {
  const [leader, singer] = COMPANIONS
  const greeting = 'good evening, everybody'
  return [
    {
      lines: [
        ...COMPANIONS.flatMap((name) => [
          line(`${name} enters`, (event) => isBy(event, 'enter', name)),
          line(`${name} joins`, (event) => isBy(event, 'join', name) && event.group === DEMO_GROUP),
          line(`${name} welcomes us`, shouts(name, `welcome, ${userName}`)),
        ]),
        line(`${leader} asks ${singer}`, shouts(leader, singer)),
        line(`${singer} answers ${leader}`, shouts(singer, leader)),
      ],
    },
    {
      text: greeting,
      lines: COMPANIONS.map((name) => line(`${name} answers our shout`, shouts(name, greeting))),
    },
    ...COMPANIONS.map((name) => {
      const secret = `a secret for ${name}`
      return {
        to: name,
        text: secret,
        lines: [line(`${name} answers our whisper`, whispers(name, secret))],
      }
    }),
    ...COMPANIONS.map((name) => ({
      to: name,
      text: 'goodbye',
      lines: [
        line(`${name} says farewell`, whispers(name, 'farewell')),
        line(`${name} leaves`, (event) => isBy(event, 'leave', name) && event.group === DEMO_GROUP),
        line(`${name} exits`, (event) => isBy(event, 'exit', name) && event.cause === 'goodbye'),
      ],
    })),
  ]
}

class Script {
  readonly #lyre: Lyre
  readonly #print: (line: string) => void
  readonly #signal: AbortSignal
  readonly #steps: readonly Step[]
  readonly #missing: Set<ScriptLine>
  #arrived: () => void = () => {}

  constructor(
    lyre: Lyre,
    options: { readonly print: (line: string) => void; readonly signal: AbortSignal },
  ) {
    this.#lyre = lyre
    this.#print = options.print
    this.#signal = options.signal
    this.#steps = stepsFor(lyre.name)
    this.#missing = new Set(this.#steps.flatMap(({ lines }) => lines))
    this.#signal.addEventListener('abort', () => this.#arrived())
  }

  /** The number of expected lines. */
  get count(): number {
    return this.#steps.flatMap(({ lines }) => lines).length
  }

  /** The lines that have not arrived. */
  get missing(): string[] {
    return [...this.#missing].map(({ title }) => title)
  }

  handleEvent(event: Event): void {
    for (const line of this.#missing) {
      if (line.matches(event)) this.#missing.delete(line)
    }
    this.#arrived()
  }

  /**
   * Plays all steps.
   * @returns the reason if it had to stop early.
   */
  async play(): Promise<string | undefined> {
    try {
      for (const step of this.#steps) {
        await this.#send(step)
        await this.#waitForLines(step)
      }
      return undefined
    } catch (error) {
      // On abort, use the signal's reason, because an aborted delay rejects with a different error.
      const reason: unknown = this.#signal.aborted ? this.#signal.reason : error
      return reason instanceof Error ? reason.message : String(reason)
    }
  }

  async #send({ to, text }: Step): Promise<void> {
    if (text === undefined) return
    await pause(PAUSE_MS, undefined, { signal: this.#signal })
    const name = this.#lyre.name
    this.#print(
      to === undefined ? `[${DEMO_GROUP}] ${name}: ${text}` : `(whisper to ${to}) ${name}: ${text}`,
    )
    const [peer] = to === undefined ? [] : this.#lyre.peersByName(to)
    if (to === undefined) this.#lyre.shout(DEMO_GROUP, text)
    else if (peer !== undefined) this.#lyre.whisper(peer, text)
  }

  /** Waits until all expected lines of a step have arrived. */
  async #waitForLines({ lines }: Step): Promise<void> {
    while (lines.some((line) => this.#missing.has(line))) {
      this.#signal.throwIfAborted()
      await new Promise<void>((resolve) => {
        this.#arrived = resolve
      })
    }
  }
}

function line(title: string, matches: ScriptLine['matches']): ScriptLine {
  return { title, matches }
}

function isBy<Type extends Event['type']>(
  event: Event,
  type: Type,
  name: string,
): event is Event & { readonly type: Type } {
  return event.type === type && 'peer' in event && event.peer.name === name
}

function shouts(name: string, part: string): ScriptLine['matches'] {
  return (event) =>
    isBy(event, 'shout', name) && event.group === DEMO_GROUP && text(event.content).includes(part)
}

function whispers(name: string, part: string): ScriptLine['matches'] {
  return (event) => isBy(event, 'whisper', name) && text(event.content).includes(part)
}
