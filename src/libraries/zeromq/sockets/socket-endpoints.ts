// The addresses that one socket has bound or dialled.

import { splitAddress } from '../../../../protocol/sockets/addresses.ts'
import { SocketError } from '../../../../protocol/sockets/errors.ts'
import type { PatternType } from '../../../../protocol/sockets/sockets.ts'
import { socketErrorOf } from './failures.ts'
import { checkKeys } from './security.ts'
import type { Binding, Endpoint, EndpointOwner, Transport } from './types.ts'

/**
 * As in libzmq, these types ignore a second `connect()` to an address, which would duplicate
 * messages or skew round-robin.
 */
const DIALS_ONCE: readonly PatternType[] = ['DEALER', 'SUB', 'PUB', 'REQ']

interface Entry {
  /** The address as the program wrote it. */
  readonly given: string
  readonly endpoint: Endpoint
  readonly isBound: boolean
}

/** The endpoints of one socket. Each SocketError that its methods throw includes the address. */
export class SocketEndpoints {
  readonly #transports: ReadonlyMap<string, Transport>
  #entries: Entry[] = []
  #last: Endpoint | undefined

  constructor(transports: ReadonlyMap<string, Transport>) {
    this.#transports = transports
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0
  }

  get lastAddress(): string | undefined {
    return this.#last?.address
  }

  /**
   * @returns a promise that settles when the socket listens. With `isUrgent`, most failures are
   *   thrown at once.
   */
  bind(address: string, owner: EndpointOwner, isUrgent: boolean): Promise<void> {
    const binding: Binding = this.#withTransport(address, (transport, path) => {
      checkKeys(owner)
      return transport.bind(path, owner, isUrgent)
    })
    const entry = { given: address, endpoint: binding, isBound: true }
    const before = this.#last
    this.#entries.push(entry)
    this.#last = binding
    return Promise.resolve(binding.listening).catch((failure: unknown) => {
      this.#entries = this.#entries.filter((other) => other !== entry)
      if (this.#last === binding) this.#last = before
      throw errorAt(address, failure)
    })
  }

  connect(address: string, owner: EndpointOwner): void {
    const isKnown = this.#entries.some(({ given, isBound }) => given === address && !isBound)
    if (isKnown && DIALS_ONCE.includes(owner.type) && !address.startsWith('inproc:')) return
    this.#last = this.#withTransport(address, (transport, path) => {
      checkKeys(owner)
      return transport.connect(path, owner)
    })
    this.#entries.push({ given: address, endpoint: this.#last, isBound: false })
  }

  /**
   * Closes the bound or the connected endpoints with this address, as `isBound` says. As in libzmq,
   * it falls back to the other kind.
   */
  remove(address: string, isBound: boolean): void {
    this.#withTransport(address, () => {
      const all = this.#entries.filter(
        ({ given, endpoint }) => given === address || endpoint.address === address,
      )
      if (all.length === 0) throw new SocketError('ENOENT')
      const same = all.filter((entry) => entry.isBound === isBound)
      const closing = same.length > 0 ? same : all
      this.#entries = this.#entries.filter((entry) => !closing.includes(entry))
      for (const { endpoint } of closing) endpoint.close()
    })
  }

  close(): void {
    for (const { endpoint } of this.#entries.splice(0)) endpoint.close()
  }

  #withTransport<Result>(
    address: string,
    use: (transport: Transport, path: string) => Result,
  ): Result {
    try {
      const { transport: name, path } = splitAddress(address)
      const transport = this.#transports.get(name)
      if (transport === undefined) throw new SocketError('EPROTONOSUPPORT')
      return use(transport, path)
    } catch (failure) {
      throw errorAt(address, failure)
    }
  }
}

function errorAt(address: string, failure: unknown): SocketError {
  return Object.assign(socketErrorOf(failure), { address })
}
