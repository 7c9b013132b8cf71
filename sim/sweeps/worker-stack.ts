// Gets the stack of an unresponsive worker thread.

import type { Worker } from 'node:worker_threads'

/**
 * How long to wait for a thread's stack. After that, the hang is reported without a source
 * location.
 */
const ANSWER_MS = 3_000

/**
 * The stack of a busy thread. Only the inspector can interrupt it, and not every runtime has one.
 */
export async function stackOf(worker: Worker): Promise<string> {
  try {
    const { Session } = await import('node:inspector')
    const session = new Session()
    session.connect()
    const expression = 'Error.stackTraceLimit = 50, new Error().stack'
    const message = JSON.stringify({ id: 1, method: 'Runtime.evaluate', params: { expression } })

    let timer: NodeJS.Timeout | undefined
    const stack = await new Promise<string>((resolve) => {
      timer = setTimeout(resolve, ANSWER_MS, '')
      session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
        if (!workerInfo.title.startsWith(`[worker ${worker.threadId}]`)) return
        // The inspector calls this handler from inside `post`, which must not be entered again.
        queueMicrotask(() => session.post('NodeWorker.sendMessageToWorker', { sessionId, message }))
      })
      session.on('NodeWorker.receivedMessageFromWorker', ({ params }) => {
        resolve(String(JSON.parse(params.message).result?.result?.value ?? ''))
      })
      session.post('NodeWorker.enable', { waitForDebuggerOnStart: false }, (error) => {
        if (error) resolve('')
      })
    })

    clearTimeout(timer)
    session.disconnect()
    return stack
  } catch {
    return ''
  }
}
