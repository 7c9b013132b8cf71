/**
 * Connects a page under Vite's development server to `lyre dev` or `lyre web`.
 * @module lyre/vite
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { refuseUnknownOptions } from '../../../src/base/unknown-options.ts'
import { UsageError } from '../../../src/errors.ts'
import { forward } from './forward.ts'
import { BASE_VARIABLE, HEAD_SCRIPT } from './head-script.ts'
import { type PreviewConfig, serveNestedRoute } from './preview-routes.ts'
import { type FolderConfig, guardImport, guardRequest } from './secret-guard.ts'
import { findLink, parseLink } from './server-link.ts'

/** Other paths stay with Vite, because a project may have a folder `lyre`. */
const TAB_PATH = /^\/(lyre\/(events|post|goodbye|worker\.js)(\?.*)?)$/
const NODE_ENTRY = /^lyre($|\/(?!(browser|services|package\.json)$))/
const LINK_CHECK_MS = 1_000

/** The options of lyre(). */
export interface ViteOptions {
  /**
   * The link that `lyre web` prints. Default: that of `lyre dev` if it has run in this project,
   * or else `http://127.0.0.1:5680/`.
   */
  readonly server?: string | undefined
}

/** The parts of Vite's server that the plugin uses, so that Lyre does not depend on Vite. */
interface ViteServer {
  readonly config: PreviewConfig & FolderConfig & { readonly logger: { warn(text: string): void } }
  readonly httpServer: { once(type: 'close', listener: () => void): unknown } | null
  readonly middlewares: {
    use(
      handle: (request: IncomingMessage, response: ServerResponse, next: () => void) => void,
    ): void
  }
  readonly resolvedUrls: { local: string[]; network: string[] } | null
  printUrls(): void
}

/**
 * The plugin for `plugins` in the configuration of Vite.
 * @throws UsageError if an option is wrong.
 */
export function lyre(options: ViteOptions = {}): { readonly name: string } {
  refuseUnknownOptions('lyre()', options, { server: true })
  const given = options.server === undefined ? undefined : parseLink(options.server)
  const configure = (vite: ViteServer): void => {
    // Looked up for each request, because `lyre dev` may start later or get another port.
    const currentLink = (): URL => given ?? findLink(vite.config.root)
    vite.middlewares.use(guardRequest.bind(undefined, vite.config))
    forwardTabs(vite, currentLink)
    printUrlsWithToken(vite, currentLink)
  }

  const plugin = {
    name: 'lyre',
    config: defaultBase,
    resolveId: { order: 'pre', handler: refuseNodeEntry },
    load: { order: 'pre', handler: guardImport },
    // At the end of the head it still runs before modules, and leaves the charset at the top.
    transformIndexHtml: () => [{ tag: 'script', children: HEAD_SCRIPT, injectTo: 'head' }],
    configureServer: configure,
    configurePreviewServer: (vite: ViteServer) => {
      configure(vite)
      return () => vite.middlewares.use(serveNestedRoute.bind(undefined, vite.config))
    },
  }
  return plugin
}

/** Relative URLs also work below the path of a proxy, but a router needs an absolute base. */
function defaultBase({ base }: { base?: string }, { command }: { command: string }): object {
  if (base !== undefined || command !== 'build') return {}
  return { base: './', define: { 'import.meta.env.BASE_URL': BASE_VARIABLE } }
}

/** Such an import would leave the page blank. Server code and Vitest do run in Node.js. */
function refuseNodeEntry(id: string, importer: string, { ssr }: { ssr?: boolean } = {}): void {
  if (!NODE_ENTRY.test(id) || ssr || 'VITEST' in process.env) return
  throw new UsageError(
    `${importer} is part of a page, but imports '${id}', which needs Node.js: import from 'lyre/browser' or 'lyre/services', write 'import type', or move that code to a file that only programs import`,
  )
}

function forwardTabs(vite: ViteServer, currentLink: () => URL): void {
  // Tabs retry twice a second, so each problem is reported only once.
  let reported: string | undefined
  const report = (problem: string | undefined): void => {
    if (problem !== undefined && problem !== reported) vite.config.logger.warn(`lyre: ${problem}`)
    reported = problem
  }

  vite.middlewares.use(async (request, response, next) => {
    const path = TAB_PATH.exec(request.url ?? '')?.[1]
    if (path === undefined) return next()

    const link = currentLink()
    try {
      const status = await forward(request, response, new URL(path, link))
      const page = `${vite.resolvedUrls?.local[0] ?? ''}${link.hash || '#token=TOKEN'}`
      report(
        status === 401 ? `the page needs the token of ${link.origin}: open ${page}` : undefined,
      )
    } catch (error) {
      if (response.destroyed) return
      response.writeHead(502).end()
      report(
        `cannot reach ${link.origin} (${(error as NodeJS.ErrnoException).code}): start lyre dev or lyre web, or pass its link as lyre({ server })`,
      )
    }
  })
}

/** The token stands only in the terminal, because everyone who reaches Vite can read the page. */
function printUrlsWithToken(vite: ViteServer, currentLink: () => URL): void {
  const print = vite.printUrls.bind(vite)
  let timer: ReturnType<typeof setInterval> | undefined
  vite.httpServer?.once('close', () => clearInterval(timer))

  vite.printUrls = (): void => {
    const urls = vite.resolvedUrls ?? { local: [], network: [] }
    const { local, network } = urls
    const { hash } = currentLink()
    urls.local = local.map((url) => url + hash)
    urls.network = network.map((url) => url + hash)
    print()
    Object.assign(urls, { local, network })

    // The first `lyre dev` of a project may be ready later than Vite.
    clearInterval(timer)
    timer = setInterval(() => {
      if (vite.resolvedUrls !== null && currentLink().hash !== hash) vite.printUrls()
    }, LINK_CHECK_MS).unref()
  }
}
