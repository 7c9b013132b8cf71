/** The computer of the user: the project of `lyre init`, a home of its own, and a terminal. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { STEP_MS } from './emulator.ts'
import type { Lan } from './lan.ts'

/** A command in a terminal. */
export interface Typed {
  /** All that the terminal has shown so far. */
  readonly output: string
  readonly hasEnded: boolean
  readonly ended: Promise<{ code: number; output: string }>
}

export class Laptop {
  readonly home: string
  readonly project: string
  readonly #lan: Lan
  readonly #env: NodeJS.ProcessEnv

  constructor(lan: Lan) {
    const { LYRE_STARTER = '', PATH } = process.env
    const HOME = join(lan.folder, 'home')
    this.home = HOME
    this.project = join(HOME, 'my-project')
    this.#lan = lan
    const quietNpm = { npm_config_update_notifier: 'false', npm_config_progress: 'false' }
    this.#env = { HOME, PATH: `${lan.bin}:${PATH}`, ...quietNpm }
    mkdirSync(HOME)
    cpSync(LYRE_STARTER, this.project, { recursive: true, verbatimSymlinks: true })
  }

  read(path: string): string {
    return readFileSync(join(this.project, path), 'utf8')
  }

  /** Types a command in the project's folder. It agrees to questions, and knows sudo's password. */
  type(command: string): Typed {
    // `script` provides the terminal.
    const args = ['--quiet', '--return', '--command', command, '/dev/null']
    const child = spawn('script', args, { cwd: this.project, env: this.#env, timeout: STEP_MS })
    const typed = {
      output: '',
      hasEnded: false,
      ended: once(child, 'close').then(([code]) => {
        typed.hasEnded = true
        // `script` exits with 0 when the time limit ends it.
        return { code: child.killed ? -1 : code, output: typed.output }
      }),
    }
    child.stdin.on('error', () => {})
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      const text = stripVTControlCharacters(chunk).replaceAll('\r', '')
      typed.output += text
      if (text !== '' && /password.*: ?$/i.test(typed.output)) child.stdin.write('raspberry\r')
      if (text !== '' && typed.output.endsWith('(y/n) ')) child.stdin.write('y\r')
    })
    this.#lan.owner.teardown(() => void child.kill('SIGKILL'))
    return typed
  }
}
