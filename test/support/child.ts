/** Processes that exchange lines of JSON with a test, and end with it. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Test } from 'tap'
import { Heard } from './heard.ts'

/** A line of JSON. Each script has its own fields. */
// biome-ignore lint/suspicious/noExplicitAny: each test knows the lines of its own script.
export type Line = any

export class Child {
  readonly #process: ChildProcess
  /** Its lines on stdout. */
  readonly heard = new Heard<Line>()
  /** Its exit code, or the signal that ended it. */
  readonly exited: Promise<number | string>
  errors = ''

  constructor(process: ChildProcess) {
    this.#process = process
    const { stdout, stderr } = process
    if (stdout !== null) {
      createInterface({ input: stdout }).on('line', (line) => this.heard.add(parse(line)))
    }
    stderr?.setEncoding('utf8').on('data', (text) => {
      this.errors += text
    })
    // The process may end before it reads this. Its exit code is checked elsewhere.
    process.stdin?.on('error', () => {})
    this.exited = once(process, 'close').then(([code, signal]) => code ?? signal)
  }

  send(command: Line): void {
    this.type(JSON.stringify(command))
  }

  /** Writes a line that is not JSON. */
  type(line: string): void {
    this.#process.stdin?.write(`${line}\n`)
  }

  /** Ends its input. */
  end(): void {
    this.#process.stdin?.end()
  }

  kill(signal: NodeJS.Signals): void {
    this.#process.kill(signal)
  }

  /** The next line of that event with these fields. */
  next(event: string, fields: Readonly<Record<string, unknown>> = {}): Promise<Line> {
    const wanted = Object.entries(fields)
    return this.heard.next(
      `${event} ${JSON.stringify(fields)}`,
      (line) => line.event === event && wanted.every(([key, value]) => line[key] === value),
    )
  }
}

/** Starts `node SCRIPT ARGUMENTS`, and ends it with the test. */
export function startChild(
  t: Pick<Test, 'teardown'>,
  script: URL | string,
  args: readonly string[],
  nodeArgs: readonly string[] = [],
): Child {
  const path = script instanceof URL ? fileURLToPath(script) : script
  return startProgram(t, process.execPath, [...nodeArgs, path, ...args])
}

/** Starts any program in the same way. */
export function startProgram(
  t: Pick<Test, 'teardown'>,
  command: string,
  args: readonly string[],
): Child {
  const started = spawn(command, args, { stdio: 'pipe' })
  const child = new Child(started)
  t.teardown(async () => {
    started.kill('SIGKILL')
    await child.exited
  })
  return child
}

function parse(line: string): Line {
  try {
    return JSON.parse(line)
  } catch {
    return { text: line }
  }
}
