/** The program behind `lyre pipe` and the tabs, in the soak of memory. */

import type { ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { get, type IncomingMessage } from 'node:http'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'

const BATCH = 500

/** Wakes one waiter when a count may have changed. */
class Progress {
  wake = (): void => {}

  async until(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      await new Promise<void>((resolve) => {
        this.wake = resolve
      })
    }
  }
}

/** Serves `lamp` badly, and sends shouts, values and calls that fail. */
export class PipeDriver {
  readonly #child: ChildProcess
  readonly #progress = new Progress()
  #isReady = false
  #id = 0
  #endedCount = 0
  #failedCount = 0

  constructor(child: ChildProcess) {
    this.#child = child
    createInterface({ input: child.stdout as Readable }).on('line', (text) => {
      if (text.startsWith('{"event":"shout"')) return
      const { event, reply, id, method, done, error } = JSON.parse(text)
      if (event === 'call' && method === 'fail') this.#send([{ answer: id, error: 'broken' }])
      if (reply === 'waitForPeers') this.#isReady = true
      if (done) this.#endedCount++
      if (error) this.#failedCount++
      this.#progress.wake()
    })
    const lamp = { serve: 'lamp', methods: ['fail', 'ignore'] }
    this.#send([lamp, { services: true }, { values: true }, { waitForPeers: 2, group: 'SOAK' }])
  }

  /** @returns how many calls have failed. */
  async play(count: number): Promise<number> {
    await this.#progress.until(() => this.#isReady)
    this.#failedCount = 0
    for (let left = count; left > 0; left -= BATCH) {
      this.#send(Array.from({ length: Math.min(left, BATCH) }, () => commandsOf(++this.#id)).flat())
      await this.#progress.until(() => this.#endedCount === this.#id)
    }
    return this.#failedCount
  }

  #send(commands: readonly object[]): void {
    this.#child.stdin?.write(commands.map((command) => `${JSON.stringify(command)}\n`).join(''))
  }
}

function commandsOf(id: number): object[] {
  const failures = [
    [{ call: 'store.fail', id, args: [{ id, photo: { base64: 'AQID' } }] }],
    [{ call: `store.missing${id}`, id }],
    [{ call: `absent${id}.read`, id, timeoutMs: 1 }],
    [{ call: 'store.wait', id, timeoutMs: 5 }],
    [{ call: 'store.wait', id }, { cancel: id }],
    [{ call: 'store.fail', id, args: 'no array' }],
  ]
  return [
    { shout: 'SOAK', content: `line ${id} ${'x'.repeat(100)}` },
    ...(id % 10 === 0 ? [{ set: `key ${id % 70}`, value: { id } }] : []),
    ...(failures[id % failures.length] as object[]),
  ]
}

/**
 * A new tab joins, and sends `count` shouts, calls that fail and wrong commands. Then it leaves.
 * @returns how many calls have failed.
 */
export async function playTab(link: string, count: number): Promise<number> {
  const { origin, hash } = new URL(link)
  const headers = { authorization: `Bearer ${hash.slice('#token='.length)}` }
  const events = await new Promise<IncomingMessage>((resolve, reject) =>
    get(`${origin}/lyre/events`, { headers }, resolve).on('error', reject),
  )

  const progress = new Progress()
  const head = { tab: randomBytes(16).toString('hex'), isNew: true, stream: '', seen: 0, first: 1 }
  let newsCount = 0
  let replyCount = 0
  let failedCount = 0

  const lines = createInterface({ input: events }).on('error', () => {})
  lines.on('line', (text) => {
    if (text === '') return
    const {
      stream = head.stream,
      number = head.seen,
      line,
    } = JSON.parse(text.slice('data:'.length))
    Object.assign(head, { stream, seen: number })
    if (line?.to !== undefined) replyCount++
    if (line?.call?.step === 'error') failedCount++
    newsCount++
    progress.wake()
  })

  const post = async (commands: object[], isLast = false): Promise<void> => {
    const body = JSON.stringify({ ...head, commands, isLast })
    const response = await fetch(`${origin}/lyre/post`, { method: 'POST', headers, body })
    if (!response.ok) throw new Error(await response.text())
    head.first += commands.splice(0, Number(await response.text()) + 1 - head.first).length
  }

  /** Posts again after each line, as a browser does, until the commands have their replies. */
  const run = async (commands: object[], failedMin: number): Promise<void> => {
    while (commands.length > 0 || replyCount < head.first - 1 || failedCount < failedMin) {
      const before = newsCount
      await post(commands)
      await progress.until(() => newsCount > before)
    }
  }

  try {
    await progress.until(() => head.stream !== '')
    await run([{ start: { name: 'tab' } }, { waitForPeers: 3, group: 'SOAK' }, { join: 'SOAK' }], 0)
    for (let first = 0; first < count; first += BATCH / 5) {
      const ids = Array.from({ length: Math.min(count - first, BATCH / 5) }, (_, at) => first + at)
      await run([{ scene: {} }, ...ids.flatMap(tabCommandsOf)], first + ids.length)
    }
    await post([], true)
    return failedCount
  } finally {
    events.destroy()
  }
}

function tabCommandsOf(id: number): object[] {
  const [method, options] = id % 2 === 0 ? ['fail', {}] : ['wait', { timeoutMs: 5 }]
  const data = JSON.stringify({ value: { service: 'store', method, args: [id], options } })
  return [
    { shout: 'SOAK', content: `tab ${id}` },
    { call: { step: 'call', id, data } },
    id % 2 === 0 ? { set: 'key', value: id } : { join: id },
  ]
}
