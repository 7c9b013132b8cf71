/**
 * The `lyre` command, called in this process with a simulated network or on loopback, or as a
 * process. It ends with the test.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { PassThrough } from 'node:stream'
import { finished } from 'node:stream/promises'
import { fileURLToPath } from 'node:url'
import type { Test } from 'tap'
import { call } from '../../cli/program.ts'
import type { Network, ProcessIo } from '../../cli/shared/process-io.ts'
import type { Simulation } from '../../sim/index.ts'
import { Child } from './child.ts'
import { Heard } from './heard.ts'
import { freePort } from './nodes.ts'

// The person who runs the tests may have a network key, which commands would use. Shells and
// browsers write to this folder.
const CONFIG = mkdtempSync(join(tmpdir(), 'lyre-config-'))
Object.assign(process.env, { XDG_CONFIG_HOME: CONFIG, SUDO_USER: '' })
process.on('exit', () => rmSync(CONFIG, { recursive: true, force: true, maxRetries: 3 }))

/** The command that `npm test` has built. */
export const MAIN = fileURLToPath(new URL('../../dist/src/cli/main.js', import.meta.url))

/** The folder where `npm test` has built the examples. */
const EXAMPLES = new URL('../../dist-examples/', import.meta.url)

export class Command {
  readonly process: ChildProcess
  /** Its lines on stdout. */
  readonly lines = new Heard<string>()
  /** Its exit code, or the signal that ended it. */
  readonly exited: Promise<number | string>
  errors = ''

  constructor(process: ChildProcess) {
    this.process = process
    if (process.stdout !== null) {
      createInterface({ input: process.stdout }).on('line', (line) => this.lines.add(line))
    }
    process.stderr?.setEncoding('utf8').on('data', (text) => {
      this.errors += text
    })
    process.stdin?.on('error', () => {})
    this.exited = once(process, 'close').then(([code, signal]) => code ?? signal)
  }

  /** Types a line. */
  type(line: string): void {
    this.process.stdin?.write(`${line}\n`)
  }

  /** Ends its input. */
  end(): void {
    this.process.stdin?.end()
  }

  /** The next line that contains this text. */
  next(part: string): Promise<string> {
    return this.lines.next(part, (line) => line.includes(part))
  }
}

/**
 * Starts `lyre ARGUMENTS`.
 * @param options of Node.js itself.
 * @param variables of the environment, besides those of the test.
 */
export function startCommand(
  t: Pick<Test, 'teardown'>,
  args: readonly string[],
  options: readonly string[] = [],
  variables: Readonly<Record<string, string>> = {},
): Command {
  return start(t, [...options, MAIN, ...args], variables)
}

/** Starts an example by name. */
export function startExample(
  t: Pick<Test, 'teardown'>,
  name: string,
  args: readonly string[],
): Command {
  return start(t, [fileURLToPath(new URL(`${name}.js`, EXAMPLES)), ...args])
}

/** Starts `lyre ARGUMENTS` with its standard output on this file descriptor. */
export function startWithOutput(
  t: Pick<Test, 'teardown'>,
  args: readonly string[],
  output: number,
): Command {
  return own(t, spawn(process.execPath, [MAIN, ...args], { stdio: ['pipe', output, 'pipe'] }))
}

/**
 * Starts `lyre ARGUMENTS` on a terminal with this many columns, created by `script` of util-linux.
 * Its first output is the path of the terminal.
 * @param options `told`: whether the command gets a SIGHUP when its terminal closes, as the leader
 *   of a session does.
 */
export function startOnTerminal(
  t: Pick<Test, 'teardown'>,
  args: readonly string[],
  columns: number,
  { told = true }: { readonly told?: boolean } = {},
): Command {
  const { NO_COLOR: _, XTERM_VERSION: __, STY: ___, ...env } = process.env
  const lyre = [process.execPath, MAIN, ...args].map((word) => `'${word}'`).join(' ')
  const run = told ? `exec ${lyre}` : `trap : HUP; ${lyre}; :`
  const line = `stty rows 24 cols ${columns}; tty; ${run}`
  const terminal = { ...env, TERM: 'xterm', SHELL: '/bin/sh' }
  return own(t, spawn('script', ['-qfec', line, '/dev/null'], { env: terminal, stdio: 'pipe' }))
}

function start(
  t: Pick<Test, 'teardown'>,
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Command {
  const env = { ...process.env, ...variables }
  return own(t, spawn(process.execPath, args, { env, stdio: 'pipe' }))
}

function own(t: Pick<Test, 'teardown'>, process: ChildProcess): Command {
  const command = new Command(process)
  t.teardown(async () => {
    process.kill('SIGKILL')
    await command.exited
  })
  return command
}

/** The flags for a network of the test's own. */
export async function network(): Promise<string[]> {
  return ['--interface', '127.0.0.1', '--port', String(await freePort())]
}

/** The surroundings of a called command, besides its arguments. */
export interface Given {
  /**
   * The simulated network. By default the command uses the real one, which a test keeps on
   * loopback.
   */
  readonly simulation?: Simulation
  /** Another clock for the real network. */
  readonly network?: Network
  readonly input?: string | Uint8Array
  /** Whether a person types the input on a terminal. */
  readonly isTyped?: boolean
  /** Whether standard error is a terminal. */
  readonly isWatched?: boolean
  /** The only variables of the command. It does not inherit others. */
  readonly variables?: Readonly<Record<string, string>>
}

/**
 * Calls `lyre ARGUMENTS` in this process, with the streams, signals and exit code of a child
 * process.
 */
class CalledProcess extends EventEmitter {
  readonly stdin = new PassThrough()
  readonly stdout = new PassThrough()
  readonly stderr = new PassThrough()
  readonly #leaving = new AbortController()

  constructor(args: readonly string[], given: Given) {
    super()
    if (given.input !== undefined) this.stdin.end(given.input)
    if (given.isTyped) Object.assign(this.stdin, { isTTY: true })
    if (given.isWatched) Object.assign(this.stderr, { isTTY: true })
    void this.#run(args, given)
  }

  /** Ends the subcommand, like a first signal. */
  kill(signal: NodeJS.Signals): void {
    this.#leaving.abort(128 + constants.signals[signal])
  }

  async #run(
    args: readonly string[],
    { simulation, network, variables = {} }: Given,
  ): Promise<void> {
    const { stdin: input, stdout: output, stderr: errors } = this
    const { signal } = this.#leaving
    const streams = { input, output, errors, variables, signal, file: MAIN }
    const io = network === undefined ? streams : { ...streams, network }
    const code = await (simulation === undefined ? call(args, io) : callIn(simulation, args, io))
    for (const stream of [output, errors]) stream.end()
    await Promise.all([finished(output), finished(errors)])
    this.emit('close', code, null)
  }
}

/**
 * Advances virtual time until the command has ended. The subcommand is loaded in real time, before
 * it creates its node.
 */
async function callIn(
  simulation: Simulation,
  args: readonly string[],
  io: ProcessIo,
): Promise<number> {
  let create = () => {}
  const created = new Promise<void>((resolve) => {
    create = resolve
  })
  const network: Network = {
    get now() {
      return simulation.now
    },
    schedule: (ms, callback) => simulation.schedule(ms, callback),
    createLyre: (options) => {
      create()
      return simulation.createLyre(options)
    },
    createCollector: (options) => {
      create()
      return simulation.createCollector(options)
    },
  }

  const code = call(args, { ...io, network })
  await Promise.race([created, code])
  return simulation.runUntil(code, { timeoutMs: 3_600_000 })
}

/** Calls `lyre ARGUMENTS` in this process, without waiting for its end. */
export function callCommand(
  t: Pick<Test, 'teardown'>,
  args: readonly string[],
  given: Given = {},
): Command {
  return own(t, new CalledProcess(args, given) as unknown as ChildProcess)
}

/** Calls `lyre pipe` in that network, and waits for its start. */
export async function startPipe(
  t: Pick<Test, 'teardown'>,
  node: readonly string[],
  name: string,
  ...more: readonly string[]
): Promise<{ readonly child: Child; readonly uuid: string }> {
  const child = callChild(t, ['pipe', ...node, '--name', name, ...more])
  const { uuid } = await child.next('start')
  return { child, uuid }
}

/** Calls a subcommand that writes lines of JSON. */
export function callChild(t: Pick<Test, 'teardown'>, args: readonly string[]): Child {
  const child = new Child(new CalledProcess(args, {}) as unknown as ChildProcess)
  t.teardown(async () => {
    child.kill('SIGKILL')
    await child.exited
  })
  return child
}

/** Calls a subcommand without input, and waits for its end. */
export function lyre(args: readonly string[], given: Given = {}): Promise<Ended> {
  const called = new CalledProcess(args, { input: '', ...given })
  return ended(new Command(called as unknown as ChildProcess))
}

/** Starts a process without input, and waits for its end. */
export function run(t: Pick<Test, 'teardown'>, ...args: readonly string[]): Promise<Ended> {
  const command = startCommand(t, args)
  command.end()
  return ended(command)
}

/** The exit code and the output of a command. */
export interface Ended {
  readonly code: number | string
  readonly lines: readonly string[]
  readonly text: string
  readonly errors: string
}

/** Waits for its end. */
export async function ended(command: Command): Promise<Ended> {
  const code = await command.exited
  const lines = command.lines.items
  return { code, lines, text: lines.join('\n'), errors: command.errors }
}
