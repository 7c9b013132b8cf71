// Opens the HTTP server of a page, and finds the links to it.

import { randomBytes } from 'node:crypto'
import type { AddressInfo } from 'node:net'
import { encode as encodeQr } from 'uqr'
import { lendClock } from '../../src/base/node-clock.ts'
import { systemHost } from '../../src/host/system/index.ts'
import { hideSecrets, type Lyre, UsageError } from '../../src/index.ts'
import type { Point, PointsQuery } from '../shared/values.ts'
import type { Invitation, ViewModel, ViewQuery } from '../shared/view-model.ts'
import { Addresses, isLoopback } from './http/addresses.ts'
import { APP_PATH, checkIndex, findApp } from './http/app-files.ts'
import { Certificate } from './http/certificate.ts'
import { listen } from './http/listener.ts'
import { PageVersions } from './http/page-versions.ts'
import { PostReader } from './http/post-reader.ts'
import { answer } from './http/requests.ts'
import { SecretFiles } from './http/secret-files.ts'
import { checkOptions, type WebOptions, type WebServer } from './options.ts'
import { Tabs } from './tabs/tabs.ts'

/** The node of `lyre dev` has the name of its owner. */
const DEV_NAME = 'lyre-dev'

/** What a page shows. */
export interface PageSubject {
  /** Undefined for a recorded run. */
  readonly lyre: Lyre | undefined
  viewModel(query: ViewQuery): ViewModel
  /** Removes a node that is gone from the page. */
  dismiss?(id: string): void
  /** Shows all dismissed problems again. */
  restoreDismissed?(): void
  /** The history of a row of values. */
  points?(query: PointsQuery): Point[]
  /** Called when the server closes. */
  close(): void
}

/** @throws UsageError if an option is wrong, NetworkError if the address is not available. */
export async function openServer(subject: PageSubject, options: WebOptions): Promise<WebServer> {
  const { lyre, dismiss, restoreDismissed, points } = subject
  checkOptions(lyre === undefined ? 'serveRun()' : 'serveWeb()', options)
  const { host = '127.0.0.1', aliases = [], room = 'CHAT', peersMax = 32, cert, certKey } = options

  const certificate = cert === undefined ? undefined : await Certificate.read({ cert, certKey })
  const addresses = new Addresses({ host, aliases, certificate, lyre })
  const isSealed = Boolean(lyre?.diagnostics().security)
  if (isSealed && !options.inTheClear) checkEncrypted(host, addresses)

  // Loopback needs no token in an open network, where any local user could run a node anyway. An
  // alias or a certificate implies remote access.
  const isOpen = isLoopback(host) && !isSealed && aliases.length === 0 && !addresses.isSecure
  const token = options.token ?? (isOpen ? undefined : drawToken())
  const app = options.app === undefined ? undefined : await findApp(options.app)
  const secrets = new SecretFiles({ state: lyre && stateFolderOf(lyre), keyFile: certKey ?? cert })
  if (app !== undefined) await checkIndex(app, secrets)

  const listener = await listen(host, options.port, certificate)
  const { address, port } = listener.server.address() as AddressInfo
  const linkTo = (path: string): string =>
    `${addresses.linkRoot(address, port)}${path.slice(1)}${token === undefined ? '' : `#token=${token}`}`

  const joinPath = app === undefined ? '/?chat' : APP_PATH
  let invitation: Invitation | null = null
  const invite = (path = joinPath): Invitation | null => {
    const url = linkTo(path)
    if (addresses.isPublic && invitation?.url !== url) invitation = { url, code: codeOf(url) }
    return invitation
  }

  const { readOnly: isReadOnly = false } = options
  const canAct = lyre !== undefined && peersMax > 0 && !isReadOnly
  const clock = lendClock(systemHost.clock, () => {})
  const tabs = new Tabs({
    clock,
    lyre,
    peersMax,
    isReadOnly,
    dismiss,
    restoreDismissed,
    points,
    viewModel(query) {
      const viewModel = subject.viewModel(query)
      return {
        ...viewModel,
        // The staff of an installation want its overview, and not the chat.
        invitation: invite(app === undefined && viewModel.hasValues ? '/' : joinPath),
        room: canAct ? room : null,
        projectName: options.projectName,
        isSealed,
        isDev: lyre?.name === DEV_NAME,
        canAct,
      }
    },
  })

  const versions = new PageVersions(app)
  const site = {
    tabs,
    versions,
    posts: new PostReader(),
    token,
    app,
    addresses,
    frameOrigins: (options.frameOrigins ?? []).map((url) => new URL(url).origin),
    secrets,
  }
  listener.server.on('request', (request, response) => void answer(site, request, response))

  let closed: Promise<void> | undefined
  const close = (): Promise<void> => {
    subject.close()
    listener.close()
    closed ??= tabs.close()
    return closed
  }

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
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** @throws UsageError if the page would leave this machine without TLS. */
function checkEncrypted(host: string, { isSecure, roots }: Addresses): void {
  const refuse = (remedy: string): never => {
    throw new UsageError(
      `this network is sealed, and the page is not encrypted: ${remedy}, or set inTheClear (--in-the-clear)`,
    )
  }
  if (!isSecure && !isLoopback(host))
    refuse('give it a certificate (--cert), serve it at 127.0.0.1')
  if (roots.some(({ protocol, hostname }) => protocol === 'http:' && !isLoopback(hostname)))
    refuse('give it an alias with https://')
}

function codeOf(url: string): string[] {
  return encodeQr(url, { border: 3 }).data.map((row) => row.map(Number).join(''))
}

/**
 * Draws again if hideSecrets() would not redact the token, because it looks like a word and could
 * then appear in errors.
 */
function drawToken(): string {
  const token = randomBytes(16).toString('base64url')
  return hideSecrets(token) === token ? drawToken() : token
}

/** The absolute path of a node's state folder, if it has one. */
function stateFolderOf(lyre: Lyre): string | undefined {
  const folder = lyre.diagnostics().identity?.folder
  return folder && lyre.host.storage.folder(folder).path
}
