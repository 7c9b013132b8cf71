// Broadcasts between the threads of a process, and between copies of Lyre in one thread.

import type * as WorkerThreads from 'node:worker_threads'

/**
 * The prefix of all channel names. Its number versions the message format, because a process may
 * load several versions of Lyre.
 */
export const CHANNEL_PREFIX = 'lyre/zeromq/1/'

/** Loads the module when it is needed, because most programs have no threads. */
export function workerThreads(): typeof WorkerThreads {
  return process.getBuiltinModule?.('node:worker_threads') ?? require('node:worker_threads')
}

/** Opens a channel that does not keep its thread alive. */
export function openChannel<Message>(
  name: string,
  receive: (message: Message) => void,
): WorkerThreads.BroadcastChannel {
  const channel = new (workerThreads().BroadcastChannel)(CHANNEL_PREFIX + name)
  channel.onmessage = (event) => receive((event as { data: Message }).data)
  channel.unref?.()
  return channel
}
