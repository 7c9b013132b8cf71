// PLAIN, the mechanism of ZMTP that sends a name and a password without encryption. As in CURVE, an
// inner mechanism creates and reads the properties.
// Spec: zap.md 1, after 24/ZMTP-PLAIN.

import { concatenate, Reader, Writer } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import {
  type Command,
  commandName,
  type Mechanism,
  type Metadata,
  printable,
} from '../zmtp/mechanism.ts'

const RULE = 'zap.md 1.1'
const READY = commandName('READY')

abstract class PlainMechanism implements Mechanism {
  readonly name = 'PLAIN'
  protected readonly inner: Mechanism
  /** Our next command. */
  protected next: Uint8Array | undefined

  constructor(inner: Mechanism) {
    this.inner = inner
  }

  get peer(): Metadata | undefined {
    return this.inner.peer
  }

  abstract handleCommand(command: Command): void

  pollCommand(): Uint8Array | undefined {
    const { next } = this
    this.next = undefined
    return next
  }
}

export class PlainClient extends PlainMechanism {
  #isWelcome = false

  /** The name and the password have at most 255 bytes each. */
  constructor(inner: Mechanism, username: Uint8Array, password: Uint8Array) {
    super(inner)
    const hello = new Writer().text1('HELLO').u8(username.length).bytes(username)
    this.next = hello.u8(password.length).bytes(password).finish()
  }

  handleCommand(command: Command): void {
    if (this.#isWelcome) {
      this.inner.handleCommand({ name: 'READY', data: dataOf(command, 'READY') })
      return
    }
    new Reader(dataOf(command, 'WELCOME'), RULE, { code: 'unexpected-command' }).end()
    this.#isWelcome = true
    const properties = (this.inner.pollCommand() as Uint8Array).subarray(READY.length)
    this.next = concatenate([commandName('INITIATE'), properties])
  }
}

/** Accepts every password, so it belongs inside a ZapMechanism. */
export class PlainServer extends PlainMechanism {
  /** The name and the password, once they have arrived. */
  credentials: readonly Uint8Array[] | undefined

  handleCommand(command: Command): void {
    if (this.credentials !== undefined) {
      this.inner.handleCommand({ name: 'READY', data: dataOf(command, 'INITIATE') })
      this.next = this.inner.pollCommand()
      return
    }
    const reader = new Reader(dataOf(command, 'HELLO'), 'zap.md 1.2', { code: 'malformed-hello' })
    const credentials = [reader.bytes(reader.u8()), reader.bytes(reader.u8())]
    reader.end()
    this.credentials = credentials
    this.next = commandName('WELCOME')
  }
}

function dataOf({ name, data }: Command, expected: string): Uint8Array {
  if (name === expected) return data
  throw new WireError(
    RULE,
    `the peer sent ${printable(name)} instead of ${expected}`,
    'unexpected-command',
  )
}
