// Opens the HTTP server of a page, and finds the links to it.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { encode as encodeQr } from 'uqr'
import { lendClock } from '../../src/base/node-clock.ts'
import { hideSecrets, type Lyre, NetworkError, UsageError } from '../../src/index.ts'
import { systemHost } from '../../src/system/index.ts'
import type { Invitation, Scene, SceneQuery } from '../shared/scene.ts'
import { inUrl } from './guard.ts'
import { checkOptions, type WebOptions, type WebServer } from './options.ts'
import { APP_PATH, findApp } from './pages.ts'
import { PostReader } from './posts.ts'
import { answer } from './requests.ts'
import { Tabs } from './tabs.ts'

const PORT = 5680
const CONNECTIONS_MAX = 2_048
const LOOPBACK = /^(127(\.\d+){3}|::1|localhost)$/

/** What a page shows. */
export interface PageSubject {
  /** Undefined for a recorded run. */
  readonly lyre: Lyre | undefined
  scene(query: SceneQuery): Scene
  /** Called when the server closes. */
  close(): void
}

/** @throws UsageError if an option is wrong, NetworkError if the address is not available. */
export async function openServer(subject: PageSubject, options: WebOptions): Promise<WebServer> {
  checkOptions(options)
  const { lyre } = subject
  const { host = '127.0.0.1', aliases = [], room = 'CHAT', peersMax = 32 } = options
  const isLocal = LOOPBACK.test(host)
  const isSealed = Boolean(lyre?.diagnostics().security)
  if (isSealed && !isLocal && !options.inTheClear) {
    throw new UsageError(
      'this network is sealed, and the page is not encrypted: serve it at 127.0.0.1, or set inTheClear (--in-the-clear)',
    )
  }
  // Each user of this machine could run a node in an open network anyway. An alias means that a proxy lets others in.
  const isOpen = isLocal && !isSealed && aliases.length === 0
  const token = options.token ?? (isOpen ? undefined : drawToken())
  const app = options.app === undefined ? undefined : await findApp(options.app)
  const server = await listen(host, options.port)
  const { address, port } = server.address() as AddressInfo
  const linkTo = (path: string): string =>
    `http://${reachable(address, lyre)}:${port}${path}${token === undefined ? '' : `#token=${token}`}`
  const joinPath = app === undefined ? '/?chat' : APP_PATH
  let invitation: Invitation | null = null
  const invite = (): Invitation | null => {
    const url = linkTo(joinPath)
    if (!isLocal && invitation?.url !== url) invitation = { url, code: codeOf(url) }
    return invitation
  }
  const canAct = lyre !== undefined && peersMax > 0
  const clock = lendClock(systemHost.clock, () => {})
  const tabs = new Tabs({
    clock,
    lyre,
    peersMax,
    scene: (query) => ({
      ...subject.scene(query),
      invitation: invite(),
      room: canAct ? room : null,
      isSealed,
      canAct,
    }),
  })
  const site = { tabs, posts: new PostReader(), token, app, names: [host, ...aliases] }
  server.on('request', (request, response) => void answer(site, request, response))
  let closed: Promise<void> | undefined
  return {
    port,
    get url() {
      return linkTo('/')
    },
    get joinUrl() {
      return linkTo(joinPath)
    },
    get code() {
      return invite()?.code
    },
    close() {
      subject.close()
      server.close().closeAllConnections()
      closed ??= tabs.close()
      return closed
    },
  }
}

async function listen(host: string, port: number | undefined): Promise<Server> {
  const server = createServer().listen({ host, port: port ?? PORT })
  server.maxConnections = CONNECTIONS_MAX
  try {
    await once(server, 'listening')
  } catch (cause) {
    if (port === undefined && (cause as NodeJS.ErrnoException).code === 'EADDRINUSE')
      return listen(host, 0)
    throw new NetworkError(
      `the page cannot be served at ${host}:${port ?? PORT}: choose another address or port`,
      { cause },
    )
  }
  // If a connection cannot be accepted, its browser tries again.
  return server.on('error', () => {})
}

/** The address for a link. A server that listens everywhere names the address of its node, which may change. */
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

function codeOf(url: string): string[] {
  return encodeQr(url, { border: 3 }).data.map((row) => row.map(Number).join(''))
}

/** A few random tokens look like words, and an error would repeat those. */
function drawToken(): string {
  const token = randomBytes(16).toString('base64url')
  return hideSecrets(token) === token ? drawToken() : token
}
