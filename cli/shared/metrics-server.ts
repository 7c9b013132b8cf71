// `--metrics [HOST:]PORT`: serves the metrics of a subcommand's node to Prometheus, over HTTP. The
// client package is loaded only if the flag is given, so it need not be installed.

import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Writable } from 'node:stream'
import {
  type Lyre,
  NetworkError,
  type PrometheusRegistry,
  registerMetrics,
  UsageError,
} from '../../src/index.ts'

/** The address of an HTTP server. */
export interface HttpAddress {
  readonly host: string
  /** 0 means any free port. */
  readonly port: number
}

/** The flags about metrics. */
export interface MetricsSettings {
  readonly metrics?: HttpAddress
  readonly inTheClear?: boolean
}

/** What `@prometheus-io/client` and its predecessor `prom-client` have in common. */
interface PromClient {
  readonly Registry: new () => PrometheusRegistry & {
    readonly contentType: string
    metrics(): Promise<string>
  }
}

const PATH = '/metrics'

/**
 * Serves the metrics of a node if --metrics is given, and writes the address to `errors`. The
 * server does not keep the process alive.
 * @param node returns the node, which may change.
 * @throws UsageError if no client package is installed or other machines could read the metrics of
 *   a sealed network, NetworkError if the port is not available.
 */
export async function serveMetrics(
  { metrics: listenAt, inTheClear = false }: MetricsSettings,
  node: () => Lyre,
  errors: Writable = process.stderr,
): Promise<void> {
  if (listenAt === undefined) return
  if (
    !/^(127\.|::1$|localhost$)/.test(listenAt.host) &&
    !inTheClear &&
    node().diagnostics().security !== null
  ) {
    throw new UsageError(
      'this network is sealed, and metrics are not encrypted: serve them at 127.0.0.1, or add --in-the-clear',
    )
  }

  const promClient = await loadPromClient()
  // Loaded only now, because it would cost each updater memory.
  const { createServer } = await import('node:http')
  const server = createServer((request, response) => {
    answer(request, response, { promClient, lyre: node() }).catch((error: unknown) => {
      response.destroy(error as Error)
    })
  })
  server.on('connection', (socket) => socket.unref())

  server.listen(listenAt)
  try {
    await once(server, 'listening')
  } catch (cause) {
    const text = `metrics cannot be served at ${listenAt.host}:${listenAt.port}`
    throw new NetworkError(text, { cause })
  }
  server.unref()

  const { address, family, port } = server.address() as AddressInfo
  const host = family === 'IPv6' ? `[${address}]` : address
  errors.write(`lyre: metrics are at http://${host}:${port}${PATH}\n`)
}

/** Bundlers accept a missing package only if its import stands directly inside a `try`. */
async function loadPromClient(): Promise<PromClient> {
  const ignoreIfMissing = (error: unknown): void => {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
  }

  try {
    return (await import('@prometheus-io/client')).default
  } catch (error) {
    ignoreIfMissing(error)
  }
  try {
    return (await import('prom-client')).default
  } catch (error) {
    ignoreIfMissing(error)
  }
  throw new UsageError(
    '--metrics needs the package @prometheus-io/client or prom-client: npm install @prometheus-io/client',
  )
}

async function answer(
  { method = '', url = '' }: IncomingMessage,
  response: ServerResponse,
  { promClient, lyre }: { readonly promClient: PromClient; readonly lyre: Lyre },
): Promise<void> {
  const refuse = (status: number, text: string) =>
    response.writeHead(status, { 'content-type': 'text/plain' }).end(`${text}\n`)
  if (url.replace(/\?.*/, '') !== PATH) {
    refuse(404, `metrics are at ${PATH}`)
  } else if (method !== 'GET' && method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD')
    refuse(405, 'metrics can only be read')
  } else {
    // Each request gets a new registry, because the node may have been replaced.
    const registry = new promClient.Registry()
    registerMetrics(lyre, registry)
    const text = await registry.metrics()
    response.writeHead(200, { 'content-type': registry.contentType }).end(text)
  }
}
