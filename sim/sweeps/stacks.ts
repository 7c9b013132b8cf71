// Finds the line of the user's program: in the stack of an error, and in a thread that does not answer.

import type { Worker } from 'node:worker_threads'
import { userSite } from '../scenarios/stacks.ts'

/** How long a thread may take to report its stack. Without an answer, the report of the hang has no line. */
const ANSWER_MS = 3_000
/** Frames of the inspector's expression, of compilers, and of another copy of Lyre. */
const FOREIGN =
  /^\s+at .*(<anonymous>:\d|node_modules[\\/](lyre|tsx|vite|esbuild|@tapjs)[\\/]).*$/gm

/** The message of a stack, and the place in the user's code. */
export function ownStack(stack: string): string {
  return stack.replaceAll(/\n\s+at .*/g, '').trimEnd() + placeIn(stack)
}

/** The place in the user's code as a line to append, if a stack has one. */
export function placeIn(stack: string): string {
  const site = userSite({ stack: stack.replaceAll(FOREIGN, '') })
  return site === undefined ? '' : `\n  at ${site}`
}

/** The stack of a busy thread. Only the inspector can interrupt it, and not every runtime has one. */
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
