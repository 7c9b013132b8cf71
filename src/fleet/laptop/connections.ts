// Connects to many machines at once, while ssh and sudo prompt for one machine at a time.

import { connect, LoginError, type SshOptions, type Target } from './ssh.ts'

/** Asks the user for the password of sudo. */
interface Passwords {
  ask(host: string, attempt: number): Promise<string>
  close(): void
}

export class SshConnections {
  readonly #options: Omit<SshOptions, 'askPassword'>
  readonly #passwords: Passwords
  readonly #opened: Promise<Target>[] = []

  constructor(options: Omit<SshOptions, 'askPassword'>, passwords: Passwords) {
    this.#options = options
    this.#passwords = passwords
  }

  /**
   * Begins at once, but prompts only when all earlier calls have ended.
   * @throws as connect()
   */
  open(host: string): Promise<Target> {
    const turn = Promise.allSettled(this.#opened)
    const askPassword = (attempt: number): Promise<string> =>
      turn.then(() => this.#passwords.ask(host, attempt))
    const options = { ...this.#options, askPassword }

    const target = connect(host, { ...options, isBatch: true }).catch(async (error) => {
      if (!(error instanceof LoginError) || error.kind !== 'refused') throw error
      await turn
      return await connect(host, options)
    })
    this.#opened.push(target)
    return target
  }

  async close(): Promise<void> {
    this.#passwords.close()
    await Promise.allSettled(this.#opened.map(async (target) => (await target).close()))
  }
}
