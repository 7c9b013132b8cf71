// Ties a node to the process whose main part it is: to its signals, and to its standard error.

/** What a process needs of its node. */
export interface ProgramNode {
  readonly name: string
  start(): Promise<void>
  stop(): Promise<void>
  on(type: 'warning', handler: (warning: { readonly text: string }) => void): unknown
  listenerCount(type: 'warning'): number
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
/** How long a program has for its own work after a signal has stopped its node. */
const EXIT_MS = 2_000
/** npm passes on a Ctrl-C that the program also gets itself. So only a signal after this time, which stop() may take, is a second one. */
const REPEAT_MS = 1_000

/**
 * Starts the node. Whenever it runs, a signal stops it and ends the process.
 * @param listen adds a listener that the handlers of the program cannot disturb.
 * @param own the process of the program. In a simulation it is not the real one.
 * @throws the errors of start().
 */
export async function startAsProgram(
  node: ProgramNode,
  listen: (type: 'start' | 'stop', listener: () => void) => unknown,
  own: Pick<NodeJS.Process, 'on' | 'off' | 'exit'> = process,
): Promise<void> {
  node.on('warning', ({ text }) => {
    // Peers choose parts of the text, which must not control the terminal.
    const line = `${node.name}: ${text}`.replaceAll(/\p{Cc}/gu, ' ')
    if (node.listenerCount('warning') === 1) console.error(line)
  })
  const unlisten = () => {
    for (const signal of SIGNALS) own.off(signal, stop)
  }
  const stop = () => {
    // Without a handler, the next signal ends the process at once, also if a disk hangs.
    setTimeout(unlisten, REPEAT_MS).unref()
    // The timer fires only if something else keeps the process alive, such as an interval of the program.
    void node.stop().finally(() => setTimeout(own.exit, EXIT_MS).unref())
  }
  // Before this, a signal ends the process at once, also while start() waits for an interface.
  listen('start', () => {
    for (const signal of SIGNALS) own.on(signal, stop)
  })
  listen('stop', unlisten)
  await node.start()
}
