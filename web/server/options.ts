// The options of a web server, and the interface of the running server.

import { isIPv6 } from 'node:net'
import { copyOptions } from '../../src/base/copy-options.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { UsageError } from '../../src/errors.ts'
import { rootOf } from './http/addresses.ts'

/** Where a page is served, and to whom. */
export interface ListenOptions {
  /** The TCP port. 0 is any free one. Default: 5680, or any free one if that is taken. */
  readonly port?: number | undefined
  /**
   * The address to listen at. `0.0.0.0` lets phones and other machines open the page. Default:
   * `127.0.0.1`.
   */
  readonly host?: string | undefined
  /**
   * The secret in the link: 16 to 128 letters, digits, `-` and `_`. Pass one to keep links valid
   * after a restart. Default: a random one, and none on loopback in an open network without
   * `aliases` or `cert`.
   */
  readonly token?: string | undefined
  /**
   * More names, addresses or URLs under which browsers reach this server. Behind a proxy, give the
   * URL of the page, such as `https://home.example/lyre/`. Links and the QR code have the first
   * URL.
   */
  readonly aliases?: readonly string[] | undefined
  /**
   * The origins that may show the dashboard or your page in a frame, such as
   * `http://homeassistant.local:8123`. Default: none.
   */
  readonly frameOrigins?: readonly string[] | undefined
  /**
   * The path of a certificate with its chain, as PEM. The server then has HTTPS, and notices when
   * the file is renewed.
   */
  readonly cert?: string | undefined
  /** The path of the private key of `cert`, as PEM. Default: `cert`. */
  readonly certKey?: string | undefined
}

/** The options of serveWeb(). */
export interface WebOptions extends ListenOptions {
  /** Lets the page of a sealed network reach other machines without HTTPS. Default: false. */
  readonly inTheClear?: boolean | undefined
  /**
   * A page of your own, or a folder with an `index.html`. It is served at `/app/`, also to browsers
   * without the token.
   */
  readonly app?: string | undefined
  /** The name at the top of the dashboard. Default: none. */
  readonly projectName?: string | undefined
  /** The group in which the chat begins. Default: `CHAT`. */
  readonly room?: string | undefined
  /** How many tabs can be peers at a time. Default: 32. */
  readonly peersMax?: number | undefined
  /** Tabs can join and read, but cannot send, set, call, serve or download. Default: false. */
  readonly readOnly?: boolean | undefined
}

/** A running server. */
export interface WebServer extends AsyncDisposable {
  /** The link to the page, with the token. */
  readonly url: string
  /** The link to the chat, or to your own page. */
  readonly joinUrl: string
  /**
   * The QR code of `joinUrl`, as rows of `0` (light) and `1` (dark). Undefined if only this machine
   * can open it.
   */
  readonly code: readonly string[] | undefined
  readonly port: number
  /** Lets all tabs leave, and stops listening. */
  close(): Promise<void>
}

const isText = (value: unknown): value is string => typeof value === 'string' && value !== ''
const isAlias = (value: unknown): boolean =>
  isText(value) && (isIPv6(value) || rootOf(value) !== undefined || !/\/|:\d*$/.test(value))
/** A content security policy has no syntax for IPv6 addresses. */
const isOrigin = (value: unknown): boolean =>
  isText(value) && /^https?:\/\/[a-z\d.-]+(:\d+)?\/$/.test(rootOf(value)?.href ?? '')
const isUpTo = (max: number, value: unknown): boolean =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) <= max

const RULES: Readonly<Record<keyof WebOptions, readonly [string, (value: unknown) => boolean]>> = {
  port: ['an integer from 0 to 65535', (value) => isUpTo(65_535, value)],
  host: ['an address or a name', isText],
  token: [
    '16 to 128 letters, digits, - and _',
    (value) => isText(value) && /^[\w-]{16,128}$/.test(value),
  ],
  aliases: [
    'a list of names or addresses without a scheme or a port, or of URLs such as https://home.example:8443/lyre/',
    (value) => Array.isArray(value) && value.every(isAlias),
  ],
  frameOrigins: [
    'a list of origins (--frame-origin) such as http://homeassistant.local:8123, without a path, a wildcard or an IPv6 address',
    (value) => Array.isArray(value) && value.every(isOrigin),
  ],
  cert: ['the path of a file', isText],
  certKey: ['the path of a file', isText],
  inTheClear: ['true or false', (value) => typeof value === 'boolean'],
  app: ['the path of a page or a folder', isText],
  projectName: ['a name', isText],
  room: ['the name of a group', isText],
  peersMax: ['an integer from 0 to 500', (value) => isUpTo(500, value)],
  readOnly: ['true or false', (value) => typeof value === 'boolean'],
}

/** A simulated run has no node, so these options do not apply to it. */
const { inTheClear, projectName, room, peersMax, readOnly, ...RUN_RULES } = RULES

/** @throws UsageError if an option is unknown or wrong. */
export function checkOptions(call: 'serveWeb()' | 'serveRun()', options: WebOptions): void {
  refuseUnknownOptions(call, options, RULES)
  for (const [name, value] of Object.entries(copyOptions(options, RULES))) {
    const [what, isRight] = RULES[name as keyof WebOptions]
    if (value !== undefined && !isRight(value)) throw new UsageError(`${name} has to be ${what}`)
  }
  if (call === 'serveRun()') refuseUnknownOptions<object>(call, { ...options }, RUN_RULES)
  if (options.certKey !== undefined && options.cert === undefined)
    throw new UsageError('certKey (--cert-key) needs cert (--cert)')
}
