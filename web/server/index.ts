/**
 * A page that shows a network or a simulated run, and browsers as peers.
 * @module lyre/web
 */

import { checkReachable } from '../../src/base/argument-checks.ts'
import { UsageError } from '../../src/errors.ts'
import { listen } from '../../src/node/events/library-listeners.ts'
import { Lyre } from '../../src/node/lyre.ts'
import type { Moment } from '../../src/node/tracing/simulation-timeline.ts'
import type { RunResult } from '../shared/view-model.ts'
import type { ListenOptions, WebOptions, WebServer } from './options.ts'
import { openServer } from './server.ts'
import { LiveView } from './view-models/live-view.ts'
import { Recording } from './view-models/run-recording.ts'

export type { RunResult } from '../shared/view-model.ts'
export type { ListenOptions, WebOptions, WebServer } from './options.ts'

/** The server of a simulated run. */
export interface RunServer extends Pick<WebServer, 'url' | 'port' | 'close'>, AsyncDisposable {
  /** Adds what happened next. Pass it to run() of `lyre/sim`. */
  moment(moment: Moment): void
  /** Adds the verdict of the run. */
  end(result: RunResult): void
}

/**
 * Serves a page that shows the network of a node, with a chat. Browsers become peers by `/lyre.js`.
 * The server closes when the node stops.
 * @throws UsageError if an option is wrong, NetworkError if the address or the port is not
 *   available.
 */
export async function serveWeb(lyre: Lyre, options: WebOptions = {}): Promise<WebServer> {
  checkReachable(lyre, 'serveWeb()')
  if (!(lyre instanceof Lyre)) throw new UsageError('serveWeb() needs a node of createLyre()')
  const view = new LiveView(lyre)
  const close = (): void => {
    view.close()
    unlisten()
  }
  const opened = openServer(
    {
      lyre,
      viewModel: (query) => view.viewModel(query),
      dismiss: (id) => view.dismiss(id),
      restoreDismissed: () => view.restoreDismissed(),
      points: (query) => view.points(query),
      close,
    },
    options,
  )
  const stop = (): void => void opened.then((server) => server.close(), close)
  const unlisten = listen(lyre, 'stop', stop)
  opened.catch(close)
  return opened
}

/**
 * Serves the same page for a simulated run: `page.end(await run(plan, { moment: page.moment }))`.
 * @throws as serveWeb() does.
 */
export async function serveRun(title: string, options: ListenOptions = {}): Promise<RunServer> {
  const recording = new Recording(title)
  const { url, port, close } = await openServer(
    { lyre: undefined, viewModel: (query) => recording.viewModel(query), close() {} },
    options,
  )
  return {
    url,
    port,
    close,
    [Symbol.asyncDispose]: close,
    moment: (moment) => recording.add(moment),
    end: (result) => recording.end(result),
  }
}
