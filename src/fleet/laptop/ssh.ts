// Reaches the installer of another machine through the system's ssh, so that the keys and the
// configuration of the user apply.

import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Environment } from '../../node/options/flag-options.ts'
import { typedWord } from '../common/typed-commands.ts'
import type { Installer } from '../installer/installer.ts'
import type { Reply, Request } from '../installer/remote-calls.ts'
import { PREFIX } from '../installer/remote-calls.ts'
import { bootstrapOf, PASSWORD_PROMPT } from './bootstrap.ts'

/** The methods of an installer, here or on another machine. */
export type Target = Pick<Installer, keyof Installer>

export interface SshOptions {
  readonly variables: Environment
  readonly signal: AbortSignal
  readonly app: string
  /** Lyre's own files, as packed by packLyre(). */
  readonly pack: Uint8Array
  /** @param attempt 1, and one more after each wrong password. */
  readonly askPassword: (attempt: number) => Promise<string>
  /** Lets ssh fail in place of a prompt, or of a long wait for the machine. */
  readonly isBatch?: boolean
}

/** ssh has not logged in. After `refused`, an answer to one of its prompts may help. */
export class LoginError extends Error {
  readonly kind: 'unreachable' | 'host-key' | 'refused'

  constructor(kind: LoginError['kind'], lines: readonly string[]) {
    super(lines.join('\n'))
    this.kind = kind
  }
}

/** Keep-alive options. Without them, ssh waits for hours for a machine that has lost power. */
const KEEP_ALIVE = ['-o', 'ServerAliveInterval=10', '-o', 'ServerAliveCountMax=6']
const BATCH_MODE = ['-o', 'BatchMode=yes', '-o', 'ConnectTimeout=20']
const ERROR_LINES_MAX = 20
/** The exit code of ssh for its own errors. */
const SSH_FAILED = 255
const NOT_STARTED = 'cannot start the installer with ssh and sudo'

/**
 * Uses one connection, so ssh asks for a password or passphrase at most once.
 * @throws Error with the last error lines of ssh or sudo.
 */
export async function connect(host: string, options: SshOptions): Promise<Target> {
  const { app, pack, variables, signal, askPassword } = options
  const flags = ['-T', ...KEEP_ALIVE, ...(options.isBatch ? BATCH_MODE : [])]
  // A derived signal adds no listener to the one of all machines, where Node.js warns above ten.
  const ownSignal = AbortSignal.any([signal])
  const child = spawn('ssh', [...flags, '--', host, 'sh'], { env: variables, signal: ownSignal })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const closed = new Promise((resolve) => child.on('close', resolve))
  const errors: string[] = []
  let attempt = 0
  let isConnected = false
  child.on('error', ({ message }) => errors.push(`cannot run ssh: ${message}`))
  // Ignore write errors, because exchange() reports a broken connection when the output ends.
  child.stdin.on('error', () => {})
  createInterface({ input: child.stderr }).on('line', (line) => {
    if (!line.endsWith(PASSWORD_PROMPT)) return void errors.push(line)
    askPassword(++attempt).then(
      (password) => child.stdin.write(`${password}\n`),
      ({ message }: Error) => {
        errors.push(message)
        child.stdin.end()
      },
    )
  })

  async function exchange(data: string | Uint8Array): Promise<unknown> {
    child.stdin.write(data)
    for (let next = await lines.next(); !next.done; next = await lines.next()) {
      const at = next.value.indexOf(PREFIX)
      if (at < 0) continue
      const { result, error }: Reply = JSON.parse(next.value.slice(at + PREFIX.length))
      if (error !== undefined) throw new Error(error)
      return result
    }
    const exitCode = await closed
    signal.throwIfAborted()
    const lastErrors = errors.filter(Boolean).slice(-ERROR_LINES_MAX)
    if (!isConnected && exitCode === SSH_FAILED) throw loginErrorOf(host, lastErrors)
    const what = isConnected
      ? 'the connection has ended. Run the same command again to finish the installation'
      : NOT_STARTED
    throw new Error([what, ...lastErrors].join('\n'))
  }

  const close = async (): Promise<void> => {
    child.stdin.end()
    await closed
  }
  try {
    await exchange(bootstrapOf(app, pack))
    isConnected = true
    errors.length = 0
    await exchange(pack)
  } catch (error) {
    await close()
    throw error
  }
  return targetOf(exchange, close)
}

function targetOf(exchange: (line: string) => Promise<unknown>, close: Target['close']): Target {
  const remote =
    (method: Request['method']) =>
    (...args: readonly unknown[]) =>
      exchange(`${JSON.stringify({ method, args })}\n`) as Promise<never>
  return {
    look: remote('look'),
    build: remote('build'),
    missing: remote('missing'),
    receive: remote('receive'),
    saveKey: remote('saveKey'),
    saveInvitation: remote('saveInvitation'),
    saveSecretIds: remote('saveSecretIds'),
    dropIdentities: remote('dropIdentities'),
    putCopyAside: remote('putCopyAside'),
    join: remote('join'),
    install: remote('install'),
    settle: remote('settle'),
    withoutNode: remote('withoutNode'),
    check: remote('check'),
    crashes: remote('crashes'),
    confirmReplacement: remote('confirmReplacement'),
    control: remote('control'),
    mapFiles: remote('mapFiles'),
    remove: remote('remove'),
    close,
  }
}

/** @param errors the lines that ssh has printed. */
function loginErrorOf(host: string, errors: readonly string[]): LoginError {
  const text = errors.join('\n')
  if (!text.includes('REMOTE HOST IDENTIFICATION HAS CHANGED')) {
    const isUnreachable = /^ssh: (connect to host|Could not resolve)/m.test(text)
    return new LoginError(isUnreachable ? 'unreachable' : 'refused', [NOT_STARTED, ...errors])
  }

  // ssh knows the machine by another name if its configuration has an alias or a port.
  const name = /host key for (\S+) has changed/i.exec(text)?.[1] ?? host.replace(/.*@/, '')
  const file = /^Offending .* in (.+):\d+/m.exec(text)?.[1]
  const words = [...(file === undefined ? [] : ['-f', file]), '-R', name].map(typedWord)
  return new LoginError('host-key', [
    `the ssh host key of ${name} has changed`,
    `If you have given it a new SD card, remove the old key: ssh-keygen ${words.join(' ')}`,
    'If not, another machine may be posing as it: do not install.',
  ])
}
