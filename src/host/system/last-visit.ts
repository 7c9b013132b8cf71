// Runs a short-lived node while the process exits. Nothing asynchronous can happen on the main
// thread by then, so a worker runs the node, and the main thread blocks until that is done.

/** What the node logs. */
export interface LastRecord {
  readonly text: string
  readonly error: Readonly<Record<'name' | 'message' | 'stack', string>>
}

/** The place of this file in the package. */
const OWN_FILE = /(?<=[\\/]dist[\\/]src[\\/])src-\w+\.js$/
/** The time for the worker to start, in addition to the stop of its node. */
const START_MS = 2_000

const SCRIPT = `
const { entry, options, keyText, record, lingerMs, done } = require('node:worker_threads').workerData
async function visit() {
  const { createLyre, NetworkKey } = require(entry)
  const lyre = createLyre(keyText ? { ...options, networkKey: NetworkKey.parse(keyText) } : options)
  lyre.on('warning', () => {})
  if (record) lyre.log('error', record.text, { error: Object.assign(new Error(), record.error) })
  await lyre.start()
  await lyre.stop({ lingerMs })
}
visit().catch(() => {}).then(() => {
  Atomics.store(done, 0, 1)
  Atomics.notify(done, 0)
})`

/**
 * Does nothing in a bundle, where no worker can load Lyre by itself.
 * @param visit `options` have to be plain data, so a key object goes as `keyText`.
 */
export function visitAtExit(visit: {
  readonly options: object
  readonly keyText: string | undefined
  readonly record: LastRecord | undefined
  readonly lingerMs: number
}): void {
  if (typeof __filename !== 'string' || !OWN_FILE.test(__filename)) return
  const { Worker } = process.getBuiltinModule('node:worker_threads')
  const done = new Int32Array(new SharedArrayBuffer(4))
  const workerData = { ...visit, entry: __filename.replace(OWN_FILE, 'index.js'), done }
  new Worker(SCRIPT, { eval: true, execArgv: [], workerData }).on('error', () => {}).unref()
  Atomics.wait(done, 0, 0, START_MS + visit.lingerMs)
}
