// Runs a node as the main part of a process: signals stop the node, and its warnings go to standard
// error.

import { LyreError } from '../../errors.ts'

/** What a process needs of its node. */
export interface ProgramNode {
  readonly name: string
  start(): Promise<void>
  stop(): Promise<void>
  on(type: 'warning', handler: (warning: { readonly text: string }) => void): unknown
  listenerCount(type: 'warning'): number
}

/** What it needs beyond the node's API. */
interface NodeInsides {
  /** Adds a listener that the handlers of the program cannot disturb. */
  listen(type: 'start' | 'stop' | 'late-work', listener: () => void): unknown
  /** Tells a node that its next stop follows a signal. */
  noteSignal(node: ProgramNode): void
  /** Whether the node has printed a warning itself, as it does at an exit. */
  isPrinted?(warning: object): boolean
}

type ProgramProcess = Pick<NodeJS.Process, 'on' | 'off' | 'exit' | 'listenerCount'>

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
type Signal = (typeof SIGNALS)[number]
/** How long a program has for its own work after a signal has stopped its node. */
const EXIT_MS = 2_000
/** The same under `lyre dev`, for a program without a SIGTERM handler. Each edit waits for it. */
const DEV_EXIT_MS = 50
/**
 * npm forwards a Ctrl-C that the program also gets directly. So signals within this time count as
 * one.
 */
const REPEAT_MS = 1_000

/**
 * Starts the node. While the node is running, a signal stops it and ends the process, unless
 * `handleSignals` is false.
 * @param own the process of the program. In a simulation it is not the real one.
 * @throws the errors of start().
 */
export async function startAsProgram(
  node: ProgramNode,
  { listen, noteSignal, isPrinted }: NodeInsides,
  { handleSignals = true }: { readonly handleSignals?: boolean | undefined },
  own: ProgramProcess = process,
): Promise<void> {
  node.on('warning', (warning) => {
    // Replace control characters, because peers choose parts of the text and must not control the
    // terminal.
    const line = `${node.name}: ${warning.text}`.replaceAll(/\p{Cc}/gu, ' ')
    if (node.listenerCount('warning') === 1 && !isPrinted?.(warning)) console.error(line)
  })
  if (!handleSignals) return await node.start()

  let isListening = false
  const unlisten = () => {
    if (isListening) countNodes(own, -1)
    isListening = false
    for (const signal of SIGNALS) own.off(signal, stop)
  }

  let stopped: Promise<void> | undefined
  /** The signal that the program handles too, until Lyre has said that it cuts that off. */
  let contested: Signal | undefined
  const tell = (): void => {
    if (contested) console.error(describeCutOff(node.name, contested))
    contested = undefined
  }
  const exit = (): void => {
    tell()
    own.exit()
  }

  // A handler from once() that comes before ours is already gone when ours runs.
  const handled = SIGNALS.filter((signal) => isHandled(own, signal))
  const hasHandler = (signal: Signal): boolean => handled.includes(signal) || isHandled(own, signal)

  const stop = (signal: Signal) => {
    const isDev = own === process && 'LYRE_DEV_NETWORK' in process.env
    const exitMs = isDev && !hasHandler('SIGTERM') ? DEV_EXIT_MS : EXIT_MS
    contested = hasHandler(signal) ? signal : undefined
    // A program handles SIGHUP to go on.
    if (signal === 'SIGHUP') tell()

    // Without a handler, the next signal ends the process at once, also if a disk hangs.
    setTimeout(unlisten, REPEAT_MS).unref()
    endQuietly(own)
    noteSignal(node)
    // The timer fires only if something else keeps the process alive, such as an interval of the
    // program.
    stopped = node.stop().finally(() => setTimeout(exit, exitMs).unref())
  }

  const listenToSignals = () => {
    // Do not replace the handlers, because Node.js drops a signal that is waiting for the removed
    // ones.
    if (isListening) return
    isListening = true
    countNodes(own, 1)
    for (const signal of SIGNALS) own.on(signal, stop)
  }

  listen('start', listenToSignals)
  listen('stop', unlisten)
  listen('late-work', tell)
  listenToSignals()

  try {
    await node.start()
  } catch (error) {
    unlisten()
    if (stopped === undefined) throw error
  }
  if (stopped !== undefined) await stopped.then(exit)
}

function describeCutOff(name: string, signal: Signal): string {
  return `${name}: Lyre stops the node and ends the process after ${signal}, although the program has its own handler, which may not have finished. To let the program decide, pass handleSignals: false to startLyre(), and call lyre.stop() in that handler`
}

/** Whether the program has a handler of its own. */
function isHandled(own: ProgramProcess, signal: Signal): boolean {
  return own.listenerCount(signal) > countNodes(own, 0)
}

/** For each process, how many nodes listen to its signals. */
const nodeCounts = new WeakMap<object, number>()

/** @returns the new count. */
function countNodes(own: object, step: number): number {
  const count = (nodeCounts.get(own) ?? 0) + step
  nodeCounts.set(own, count)
  return count
}

/** The processes that have got a signal. */
const ending = new WeakSet<object>()

/**
 * Whether an uncaught error was only caused by a signal, which stopped the node while the program
 * was still using it.
 */
export function isCausedBySignal(own: object, error: unknown): boolean {
  return ending.has(own) && error instanceof LyreError
}

/**
 * Makes the process exit with code 0 after a signal, unless the program has its own handlers or an
 * unrelated error occurs.
 */
function endQuietly(own: ProgramProcess): void {
  if (ending.has(own)) return
  ending.add(own)
  own.on('uncaughtException', (error) => {
    if (isCausedBySignal(own, error) || own.listenerCount('uncaughtException') > 1) return
    console.error(error)
    own.exit(1)
  })
  // Node.js would exit with 13 if the top level still awaits something.
  own.on('beforeExit', () => own.listenerCount('beforeExit') === 1 && own.exit())
}
