// Routes every callback from the simulated world through the application of the process, which can
// then run it in its own context.

import type { Host, StreamHandlers } from '../../src/host/host.ts'
import type { Process } from './network.ts'

/**
 * Wraps a host so that socket callbacks run in the context of the process's application, if any.
 * Process.run() covers other callbacks.
 */
export function withApplication(host: Host, process: Process): Host {
  const { datagrams, streams, multicastDns } = host

  const entering = <Handlers extends object>(handlers: Handlers, keys: (keyof Handlers)[]) => {
    const { application } = process
    if (application === undefined) return handlers
    const entered = { ...handlers }
    for (const key of keys) {
      const handler = handlers[key] as (...args: unknown[]) => void
      const enter = (...args: unknown[]) => application.enter(() => handler.apply(handlers, args))
      entered[key] = enter as Handlers[keyof Handlers]
    }
    return entered
  }

  const ofStream = (handlers: StreamHandlers) =>
    entering(handlers, ['open', 'receive', 'drain', 'close'])
  return {
    ...host,
    datagrams: {
      open: (options, handlers) => datagrams.open(options, entering(handlers, ['receive', 'fail'])),
    },
    multicastDns: {
      open: (options, handlers) =>
        multicastDns.open(options, entering(handlers, ['receive', 'fail'])),
    },
    streams: {
      listen: (at, accept) => streams.listen(at, (stream) => ofStream(accept(stream))),
      connect: (to, handlers) => streams.connect(to, ofStream(handlers)),
    },
    surface: (error) =>
      process.application === undefined ? host.surface(error) : process.application.fail(error),
  }
}
