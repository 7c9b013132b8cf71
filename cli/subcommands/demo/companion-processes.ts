// Starts the processes of the companions with this same command, and ends them.

import { type ChildProcess, spawn } from 'node:child_process'
import { sanitize } from '../../../src/base/wording.ts'
import { text } from '../../../src/index.ts'
import { COMPANIONS } from './companion.ts'

/** Time for a companion to leave by itself. */
const LEAVE_TIMEOUT_MS = 1_500
/** Error output of the companions beyond this length is dropped. */
const ERRORS_LENGTH_MAX = 4_000

/** The processes of all companions. Call end() in any case. */
export class CompanionProcesses {
  readonly #children: readonly ChildProcess[]
  readonly #ended: readonly Promise<void>[]
  #errors = ''
  #failed: ((reason: string) => void) | undefined

  /** Starts the companions with this beacon port and interface. */
  constructor(network: { readonly address: string; readonly port: number }) {
    this.#children = COMPANIONS.map((name) => this.#start(name, network))
    this.#ended = this.#children.map(
      (child) => new Promise((resolve) => child.once('close', () => resolve())),
    )
  }

  /** The names and process ids of the companions. */
  get names(): string {
    return this.#children
      .map(({ pid }, index) => `${COMPANIONS[index]} (process ${pid})`)
      .join(' and ')
  }

  /** The error output of the companions. */
  get errors(): string {
    return this.#errors
  }

  /** Calls `failed` if a process ends with an error. */
  watch(failed: (reason: string) => void): void {
    this.#failed = failed
  }

  /**
   * Closes their standard input, which asks them to leave. Kills those that do not leave in time.
   */
  async end(): Promise<void> {
    this.#failed = undefined
    for (const { stdin } of this.#children) stdin?.end()
    const timer = setTimeout(() => {
      for (const child of this.#children) child.kill('SIGKILL')
    }, LEAVE_TIMEOUT_MS)
    await Promise.all(this.#ended)
    clearTimeout(timer)
  }

  #start(name: string, network: { readonly address: string; readonly port: number }): ChildProcess {
    const [, main = ''] = process.argv
    const { address, port } = network
    const node = ['--name', name, '--interface', address, '--port', String(port), '--open']
    // The LYRE_ variables are for the user's own node.
    const env = Object.entries(process.env).filter(([variable]) => !variable.startsWith('LYRE_'))
    const child = spawn(process.execPath, [...process.execArgv, main, 'companion', ...node], {
      stdio: ['pipe', 'ignore', 'pipe'],
      env: Object.fromEntries(env),
    })
    // Writing to a process that has died is an error.
    child.stdin?.on('error', () => {})
    child.stderr?.on('data', (chunk: Uint8Array) => {
      if (this.#errors.length < ERRORS_LENGTH_MAX) this.#errors += sanitize(text(chunk))
    })
    child.once('error', ({ message }) => this.#failed?.(`${name} did not start: ${message}`))
    child.once('exit', (code, signal) => {
      if (code !== 0) this.#failed?.(`the process of ${name} ended with ${signal ?? code}`)
    })
    return child
  }
}
