// The names and URLs under which browsers reach a server, and the choice of the URL for its links.

import { isIPv6 } from 'node:net'
import { hostname } from 'node:os'
import { systemHost } from '../../../src/host/system/index.ts'
import { type Lyre, UsageError } from '../../../src/index.ts'
import type { Certificate } from './certificate.ts'

/** An address or a name as it stands in a URL. */
export function inUrl(address: string): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)|%.*/g, '').toLowerCase()
  return isIPv6(plain) ? new URL(`http://[${plain}]`).hostname : plain
}

/** Whether only this machine can reach an address or a name. */
export function isLoopback(host: string): boolean {
  return /^(127(\.\d+){3}|\[::1\]|localhost)$/.test(inUrl(host))
}

/**
 * Parses an alias as the root URL of a server, with a trailing slash. Undefined if the alias is not
 * a plain HTTP(S) URL.
 */
export function rootOf(alias: string): URL | undefined {
  if (!/^https?:\/\/[^?#@\s]+$/i.test(alias) || !URL.canParse(alias)) return undefined
  return new URL(alias.replace(/\/*$/, '/'))
}

/** The options that determine the addresses of a server. */
export interface AddressOptions {
  readonly host: string
  readonly aliases: readonly string[]
  readonly certificate: Certificate | undefined
  readonly lyre: Lyre | undefined
}

/** The addresses of one server. */
export class Addresses {
  /** The aliases that are URLs. */
  readonly roots: readonly URL[]
  /** The other aliases, as they stand in a URL. */
  readonly aliasNames: readonly string[]
  readonly #options: AddressOptions

  /** @throws UsageError if the certificate has no name for a link. */
  constructor(options: AddressOptions) {
    this.#options = options
    const { aliases, certificate } = options
    this.roots = aliases.flatMap((alias) => rootOf(alias) ?? [])
    this.aliasNames = aliases.filter((alias) => !rootOf(alias)).map(inUrl)
    if (certificate && this.roots.length === 0 && !this.#certifiedName(inUrl(options.host))) {
      throw new UsageError(
        'the certificate has only wildcards or names of loopback: add the name that browsers use to it, or to aliases (--alias) if a wildcard covers it',
      )
    }
  }

  get isSecure(): boolean {
    return this.#options.certificate !== undefined
  }

  /** Whether other machines can open its links. */
  get isPublic(): boolean {
    return !isLoopback(this.roots[0]?.hostname ?? this.#options.host)
  }

  /** The names that a request may have in `Host`, as they stand in a URL. */
  get names(): string[] {
    const { host, certificate } = this.#options
    const own = ['localhost', '127.0.0.1', '::1', hostname(), `${hostname()}.local`, host]
    return [
      ...[...own, ...(certificate?.names ?? [])].map(inUrl),
      ...this.aliasNames,
      ...this.roots.map((root) => root.hostname),
    ]
  }

  /** The root URL for links, with a trailing slash. The server listens at `address` and `port`. */
  linkRoot(address: string, port: number): string {
    if (this.roots[0] !== undefined) return this.roots[0].href
    const own = reachable(address, this.#options.lyre)
    return this.isSecure
      ? `https://${this.#certifiedName(own) ?? own}:${port}/`
      : `http://${own}:${port}/`
  }

  /**
   * Picks a host for links that the certificate covers. The server's address wins over the
   * certificate's other names, which need DNS.
   */
  #certifiedName(address: string): string | undefined {
    const { host, certificate } = this.#options
    const local = isLoopback(host) ? ['localhost'] : []
    return [...this.aliasNames, inUrl(host), address, ...local, ...(certificate?.names ?? [])]
      .map(inUrl)
      .filter((name) => name !== '0.0.0.0' && name !== '[::]')
      .find((name) => certificate?.covers(name) && (isLoopback(host) || !isLoopback(name)))
  }
}

/**
 * The address to put in a link. A server bound to all interfaces uses its node's current address,
 * which may change.
 */
function reachable(address: string, lyre: Lyre | undefined): string {
  if (address !== '0.0.0.0' && address !== '::') return inUrl(address)
  const own = /^tcp:\/\/(?!127\.)([\d.]+):/.exec(lyre?.endpoint ?? '')?.[1]
  return (
    own ??
    systemHost.interfaces().find(({ family, loopback }) => family === 'IPv4' && !loopback)
      ?.address ??
    '127.0.0.1'
  )
}
