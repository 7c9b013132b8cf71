// Runs a node as the main part of a process: signals stop the node, and its warnings go to standard
// error.

import { listNames, sanitize } from '../../base/wording.ts'
import { LyreError } from '../../errors.ts'
import { HandlerCleanup } from './handler-cleanup.ts'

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
  /**
   * @param cleanup resolves when the program's own handler needs the node no longer.
   * @returns for how many milliseconds the handler could use the node.
   */
  stopAfterSignal(node: ProgramNode, cleanup: Promise<void> | undefined): Promise<number>
  /** Calls the hooks and emits `stop`, if the stop has not come that far. */
  stopAtExit(node: ProgramNode): void
  /** Whether the program waits for peers, as in a call or in synced(). */
  awaitsResult(node: ProgramNode): boolean
  /** Keeps all nodes from holding the process, until its result is called. */
  loosenHandles(): () => void
  /** What the running stop of a node waits for, such as the names of peers. */
  awaitedBy(node: ProgramNode): string[]
  /** Whether the node has printed a warning itself, as it does at an exit. */
  isPrinted?(warning: object): boolean
}

type ProgramProcess = Pick<
  NodeJS.Process,
  | 'on'
  | 'prependListener'
  | 'channel'
  | 'off'
  | 'exit'
  | 'exitCode'
  | 'kill'
  | 'pid'
  | 'platform'
  | 'listenerCount'
  | 'listeners'
  | 'removeAllListeners'
> & {
  /** The last step of process.exit(). A simulated process lacks it. */
  reallyExit?: (code: number) => unknown
}

const SIGNAL_NUMBERS = { SIGINT: 2, SIGTERM: 15, SIGHUP: 1 } as const
type Signal = keyof typeof SIGNAL_NUMBERS
const SIGNALS = Object.keys(SIGNAL_NUMBERS) as Signal[]
/** As in a shell, a process that a signal has ended has this exit code plus the signal's number. */
const SIGNALLED = 128

/** How long a program has for its own work after a signal has stopped its nodes. */
const EXIT_MS = 2_000
/** The same for a program with a handler of its own, which may have to save its data. */
const CLEANUP_MS = 10_000
/** The same under `lyre dev`, for a program without a SIGTERM handler. Each edit waits for it. */
const DEV_EXIT_MS = 50
/** A stop that takes longer says what it waits for. */
const EXPLAIN_MS = 2_000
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
  insides: NodeInsides,
  { handleSignals = true }: { readonly handleSignals?: boolean | undefined },
  own: ProgramProcess = process,
): Promise<void> {
  const { listen, isPrinted } = insides
  node.on('warning', (warning) => {
    // Replace control characters, because peers choose parts of the text and must not control the
    // terminal.
    const line = `${node.name}: ${warning.text}`.replaceAll(/\p{Cc}/gu, ' ')
    if (node.listenerCount('warning') === 1 && !isPrinted?.(warning)) console.error(line)
  })
  if (!handleSignals) return await node.start()

  const signals = signalsOf.get(own) ?? new ProcessSignals(own)
  signalsOf.set(own, signals)
  const add = (): void => signals.add(node, insides)
  listen('start', add)
  listen('stop', () => signals.delete(node))
  listen('late-work', () => signals.reportCutOff())
  add()

  // A handler of the program may start a node after the signal.
  const wasSignalled = signals.isSignalled
  const isInterrupted = (): boolean => signals.isSignalled && !wasSignalled
  try {
    await node.start()
  } catch (error) {
    signals.delete(node)
    if (!isInterrupted()) throw error
  }
  // The program must not go on with a stopped node. The signal ends its process.
  if (isInterrupted()) await new Promise(() => {})
}

/**
 * Whether an uncaught error was only caused by a signal, which stopped the node while the program
 * was still using it.
 */
export function isCausedBySignal(own: object, error: unknown): boolean {
  return signalsOf.get(own)?.isSignalled === true && error instanceof LyreError
}

/** Whether a process has this exit code only because a signal has stopped its nodes. */
export function isEndBySignal(own: object, exitCode: number): boolean {
  return signalsOf.get(own)?.exitCode === exitCode
}

/** Marks the listener of each copy of Lyre, or two copies would overtake each other forever. */
const OF_LYRE = Symbol.for('lyre.signalListener')

const signalsOf = new WeakMap<object, ProcessSignals>()

/** The signals of one process, which ends when all of its nodes have stopped. */
class ProcessSignals {
  isSignalled = false
  /** Set once Lyre has chosen the exit code. */
  exitCode: number | undefined
  readonly #own: ProgramProcess
  readonly #nodes = new Map<ProgramNode, NodeInsides>()
  readonly #listener = Object.assign((signal: string) => this.#handle(signal as Signal), {
    [OF_LYRE]: true,
  })
  #isListening = false
  #signal: Signal = 'SIGTERM'
  #isRepeat = false
  /** The message about a handler of the program that Lyre cuts off, until it is printed. */
  #cutOff: string | undefined
  /** Undoes #stopNodesAtExit(). */
  #unlistenExit: (() => void) | undefined

  constructor(own: ProgramProcess) {
    this.#own = own
  }

  add(node: ProgramNode, insides: NodeInsides): void {
    this.#nodes.set(node, insides)
    // Do not replace the handlers, because Node.js drops a signal that is waiting for the removed
    // ones.
    if (this.#isListening) return
    this.#isListening = true
    for (const signal of SIGNALS) this.#own.prependListener(signal, this.#listener)
    this.#own.on('newListener', this.#stayFirst)
  }

  delete(node: ProgramNode): void {
    // After a signal, the stop goes on beyond its event.
    if (this.isSignalled) return
    this.#nodes.delete(node)
    if (this.#nodes.size > 0) return
    this.#isListening = false
    for (const signal of SIGNALS) this.#own.off(signal, this.#listener)
    this.#own.off('newListener', this.#stayFirst)
  }

  reportCutOff(): void {
    if (this.#cutOff !== undefined) console.error(this.#cutOff)
    this.#cutOff = undefined
  }

  /** Another handler may exit the process, and one from once() is gone after it has run. */
  readonly #stayFirst = (type: string | symbol, added: object): void => {
    const signal = SIGNALS.find((name) => name === type)
    if (signal === undefined || OF_LYRE in added) return
    void Promise.resolve().then(() => {
      if (this.#own.listeners(signal).indexOf(this.#listener) > 0)
        this.#own.prependListener(signal, this.#listener).off(signal, this.#listener)
    })
  }

  /**
   * Many handlers exit the process, and programs switch their outputs off at the event `stop`.
   * @param forMs after this time, or after a crash, an exit has another reason than the signal.
   */
  #stopNodesAtExit(forMs?: number): void {
    const own = this.#own
    this.#unlistenExit?.()
    const handleExit = (): void => {
      // A listener that exits again would skip the goodbye, and the other listeners of `exit`.
      const { exit } = own
      own.exit = (() => {}) as typeof exit
      for (const [node, { stopAtExit }] of this.#nodes) stopAtExit(node)
      own.exit = exit
    }
    const handleError = (error: unknown): unknown => isCausedBySignal(own, error) || unlisten()
    const unlisten = (): void => {
      clearTimeout(limit)
      own.off('exit', handleExit).off('uncaughtExceptionMonitor', handleError)
    }
    const limit = forMs === undefined ? undefined : setTimeout(unlisten, forMs).unref()
    own.prependListener('exit', handleExit).on('uncaughtExceptionMonitor', handleError)
    this.#unlistenExit = unlisten
  }

  #exit(): void {
    this.reportCutOff()
    this.#planEndBySignal()
    this.#own.exit()
  }

  /** The package signal-exit listens only to clean up, and ends the process once it is alone. */
  #hasHandler(signal: Signal): boolean {
    const own = this.#own
    return own.listenerCount(signal) > 1 + (own === process ? signalExitCount() : 0)
  }

  #handle(signal: Signal): void {
    if (signal === 'SIGHUP' && this.#hasHandler(signal)) {
      // A program handles SIGHUP to go on, unless its handler exits in the usual time.
      if (!this.isSignalled) this.#stopNodesAtExit(CLEANUP_MS)
    } else if (!this.isSignalled) this.#begin(signal)
    else if (!this.#isRepeat) this.#exit()
  }

  #begin(signal: Signal): void {
    const own = this.#own
    const hasHandler = this.#hasHandler(signal)
    const isDev = own === process && 'LYRE_DEV_NETWORK' in process.env
    const usualMs = isDev && !this.#hasHandler('SIGTERM') ? DEV_EXIT_MS : EXIT_MS
    this.isSignalled = true
    this.#signal = signal
    for (const [node, { noteSignal }] of this.#nodes) noteSignal(node)
    this.#stopNodesAtExit()

    this.#isRepeat = true
    setTimeout(() => this.#awaitSecondSignal(), REPEAT_MS).unref()
    // pm2 keeps this channel open, and kills a process that has not ended after 1.6 s.
    own.channel?.unref()
    own.on('uncaughtException', (error) => this.#handleError(error))
    if (!hasHandler) {
      void this.#stop(undefined, usualMs)
      return
    }

    // The program's handlers run first, so that a stop() of theirs counts with its options.
    void Promise.resolve().then(() => this.#followHandler(cleanup))
    const cleanup = new HandlerCleanup()
  }

  /** It is not async, because its own promise would count as work of the handler. */
  #followHandler(cleanup: HandlerCleanup): void {
    const nodes = [...this.#nodes]
    const [first] = nodes
    const awaitsResult = (): boolean => nodes.some(([node, insides]) => insides.awaitsResult(node))
    cleanup.follow(this.#own, () => first?.[1].loosenHandles() ?? (() => {}), awaitsResult)
    this.#cutOff = describeCutOff(first?.[0].name ?? 'lyre', this.#signal)
    void this.#stop(cleanup, CLEANUP_MS)
  }

  /** @param exitMs how long the process gets after the stop, less what its handler has used. */
  async #stop(cleanup: HandlerCleanup | undefined, exitMs: number): Promise<void> {
    const nodes = [...this.#nodes]
    const explanation = setTimeout(() => this.#explainWait(), EXPLAIN_MS).unref()
    const stops = nodes.map(([node, insides]) => insides.stopAfterSignal(node, cleanup?.ended))
    const usedMs = Math.max(0, ...(await Promise.all(stops.map((stop) => stop.catch(() => 0)))))
    clearTimeout(explanation)
    cleanup?.end()

    this.#endWhenIdle()
    // This timer fires only if something else keeps the process alive, such as an interval of the
    // program.
    setTimeout(() => this.#exit(), Math.max(0, exitMs - usedMs)).unref()
  }

  /**
   * Without any handler, the next signal ends the process at once, also if a disk hangs. But the
   * kernel does not do that for process 1.
   */
  #awaitSecondSignal(): void {
    this.#isRepeat = false
    if (this.#own.pid === 1) return
    for (const signal of SIGNALS) {
      if (!this.#hasHandler(signal)) this.#own.off(signal, this.#listener)
    }
  }

  #explainWait(): void {
    for (const [node, { awaitedBy }] of this.#nodes) {
      const awaited = listNames(awaitedBy(node))
      const line = `${node.name}: the stop waits for ${awaited}. A second signal ends the process at once`
      if (awaited !== '') console.error(sanitize(line))
    }
  }

  /** Errors that the stop causes in the program are not reported, but any other one is. */
  #handleError(error: unknown): void {
    const own = this.#own
    if (isCausedBySignal(own, error) || own.listenerCount('uncaughtException') > 1) return
    console.error(error)
    own.exit(1)
  }

  /**
   * Ends the process by exit(), because Node.js would end with 13 if the top level still awaits
   * something. Other listeners of `beforeExit` get one turn for their work.
   */
  #endWhenIdle(): void {
    const own = this.#own
    let isFirst = true
    own.prependListener('beforeExit', () => {
      if (isFirst && own.listenerCount('beforeExit') > 1) setImmediate(() => {})
      else {
        this.#planEndBySignal()
        own.exit()
      }
      isFirst = false
    })
  }

  /** An interrupted job must not look like a finished one, unless the program has chosen a code. */
  #planEndBySignal(): void {
    const own = this.#own
    if (own.exitCode !== undefined) return
    this.exitCode = SIGNALLED + SIGNAL_NUMBERS[this.#signal]
    own.exitCode = this.exitCode

    // The code remains where the signal is ignored, as for process 1. Windows has no such end.
    if (own.platform === 'win32') return
    const raise = (): void => {
      // signal-exit wraps emit() to learn of an exit, but Bun calls the listeners directly.
      if (own === process && signalExitCount() > 0)
        process.removeAllListeners('exit').emit('exit', Number(own.exitCode))
      if (own.exitCode !== this.exitCode) return
      own.removeAllListeners(this.#signal)
      own.kill(own.pid, this.#signal)
    }

    // Packages such as signal-exit clean up after all listeners of `exit`, and so do other nodes.
    const { reallyExit } = own
    if (reallyExit === undefined) own.on('exit', raise)
    else {
      own.reallyExit = (code) => {
        raise()
        return reallyExit.call(own, code)
      }
    }
  }
}

/** How many listeners the versions 3 and 4 of the package signal-exit have for each signal. */
function signalExitCount(): number {
  const emitters = [
    Reflect.get(process, '__signal_exit_emitter__'),
    Reflect.get(globalThis, Symbol.for('signal-exit emitter')),
  ]
  return emitters.reduce((sum, emitter) => sum + (Number(emitter?.count) || 0), 0)
}

function describeCutOff(name: string, signal: Signal): string {
  return `${name}: after ${signal}, Lyre has stopped the node or ended the process although the program's own handler may not have finished. To give it more time, pass handleSignals: false to startLyre(), and call lyre.stop() in that handler`
}
