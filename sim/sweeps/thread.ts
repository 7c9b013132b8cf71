// Plays plans in a thread, one after the other. A run keeps its thread busy, while the main thread draws the progress bar, writes lines
// and reacts to Ctrl-C.

import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import type { Moment } from '../../src/observation/moments.ts'
import type { WireEvent } from '../../src/observation/wire.ts'
import type { LogLine } from '../../src/parts/log/lines.ts'
import { type Plan, type Progress, run, type Verdict } from '../runs/run.ts'

/** A message to the thread. */
export interface Task {
  readonly plan: Plan
  readonly untilMs: number
  readonly traced: boolean
  /** Whether to send the messages between nodes. */
  readonly wired: boolean
  /** Whether to send the logs of all nodes. */
  readonly logged: boolean
  /** Whether to send the moments for the page. */
  readonly narrated: boolean
}

/** A message from the thread. */
export type Told =
  | { readonly type: 'progress'; readonly progress: Progress }
  /** Lines for a file. The gate counts texts that are not written yet. */
  | { readonly type: LinesType; readonly text: string }
  | { readonly type: 'verdict'; readonly verdict: Verdict }

type LinesType = 'lines' | 'capture' | 'log' | 'moments'

/** Time between two reports of progress. */
const PROGRESS_GAP_MS = 100
/** Characters that are sent together, and how many such texts may wait to be written. */
const LINES_LENGTH = 100_000
const LINES_WAITING_MAX = 4

const port = parentPort as MessagePort
const gate = workerData as Int32Array

/** Plays each plan that the main thread sends. Call it in a worker thread. */
export function playPlans(formatWire: (event: WireEvent) => string): void {
  port.on('message', (task: Task) => void play(task, formatWire))
}

async function play(
  { plan, untilMs, traced, wired, logged, narrated }: Task,
  formatWire: (event: WireEvent) => string,
): Promise<void> {
  let toldAt = 0
  const lines = new Lines('lines')
  const capture = new Lines('capture')
  const log = new Lines('log')
  const moments = new Lines('moments')
  const verdict = await run(
    plan,
    {
      progress: (progress) => {
        const now = performance.now()
        if (now - toldAt < PROGRESS_GAP_MS) return
        toldAt = now
        moments.flush()
        tell({ type: 'progress', progress })
      },
      wallMs: () => performance.now(),
      ...(traced && {
        trace: (line: string) => lines.add(`${line}\n`),
      }),
      ...(wired && {
        wire: (event: WireEvent) => capture.add(formatWire(event)),
      }),
      ...(narrated && {
        moment: (moment: Moment) => moments.add(`${JSON.stringify(moment)}\n`),
      }),
      ...(logged && {
        log: (line: LogLine) => log.add(`${JSON.stringify(line)}\n`),
      }),
    },
    { untilMs },
  )
  lines.flush()
  capture.flush()
  log.flush()
  moments.flush()
  tell({ type: 'verdict', verdict })
}

/** Collects lines and sends them together. It waits if they are written too slowly. */
class Lines {
  readonly #type: LinesType
  #text = ''

  constructor(type: LinesType) {
    this.#type = type
  }

  add(line: string): void {
    this.#text += line
    if (this.#text.length >= LINES_LENGTH) this.flush()
  }

  flush(): void {
    if (this.#text === '') return
    Atomics.add(gate, 0, 1)
    tell({ type: this.#type, text: this.#text })
    this.#text = ''
    for (;;) {
      const waiting = Atomics.load(gate, 0)
      if (waiting < LINES_WAITING_MAX) return
      Atomics.wait(gate, 0, waiting)
    }
  }
}

function tell(told: Told): void {
  port.postMessage(told)
}
