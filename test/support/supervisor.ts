/**
 * .taprc loads this before each file of tests. test/repo/supervisor.heavy.test.ts proves what it
 * adds to tap:
 *
 * - A test ends in this order: all teardowns, the wait for all that it has started, the removal of
 *   its folders.
 * - A test fails if a teardown throws or hangs. A quick test also fails if it leaves something
 *   running.
 * - An uncaught error fails the quick test that has caused it.
 * - A failure is printed at once. tap prints it only after all earlier files have ended.
 * - The process ends after its last test or at its time limit, and its children end with it.
 */

import { AsyncResource } from 'node:async_hooks'
import { ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { fileURLToPath, pathToFileURL } from 'node:url'
import root, { type Test } from 'tap'
import { blame } from './fast-promises.mjs'
import { removeAfter, removeFolders } from './folders.ts'
import { IS_QUICK } from './kinds.mjs'
import { assign, leftRunning, presentOwner, tracking } from './running.ts'

/**
 * How long a teardown may take, and then what is still closing. It is long enough for a busy
 * machine. A test can set `patienceMs`.
 */
const PATIENCE_MS = 30_000

const [, FILE = ''] = process.argv

if (IS_QUICK) {
  tracking.enable()
  process.prependListener('uncaughtExceptionMonitor', () => blame(culprit()))
}

// A test may replace the global timers.
const { setTimeout, clearTimeout, setImmediate } = globalThis

/** The context of the supervisor, so that its own timers belong to no test. */
const outside = new AsyncResource('supervisor')
assign(outside, outside)

/** Owners whose things have been reported. The root takes what others start after their end. */
const reported = new WeakSet<object>([outside])

startReaper()
supervise(root)
root.once('idle', endAfterLastTest)
root.once('complete', exit)
root.timeout = exitAtTimeLimit

function supervise(test: Test): void {
  assign(test.hook, test)
  test.on('subtestAdd', supervise)
  for (const event of ['res', 'result']) test.on(event, (result) => printIfFailed(test, result))

  // tap would remove the folder first, and would skip all teardowns after one that throws.
  const teardowns: (() => unknown)[] = []
  test.teardown = test.after = (teardown) => void teardowns.push(teardown)
  const { testdir, saveFixture } = test
  test.saveFixture = true
  if (!saveFixture) test.testdir = (content) => removeAfter(test, testdir(content))
  test.onEOF = () => outside.runInAsyncScope(finish, undefined, test, teardowns)
}

/** The test whose code runs now. If it has ended, that is the nearest one above it. */
function culprit(): Test {
  let test = presentOwner() as Test | undefined
  while (test?.hookDomain?.destroyed) test = test.parent
  return test?.hookDomain ? test : root
}

async function finish(test: Test, teardowns: (() => unknown)[]): Promise<void> {
  const { patienceMs = PATIENCE_MS } = test.options
  const failWith = (what: string) => (error: Error) =>
    fail(test, what, error?.stack ?? String(error))
  for (let teardown = teardowns.pop(); teardown !== undefined; teardown = teardowns.pop()) {
    await within(patienceMs, async () => test.hook.runInAsyncScope(teardown, test)).catch(
      failWith('a teardown failed'),
    )
  }
  if (IS_QUICK) {
    const isWanted = (owner = root as object) =>
      owner === test || (test === root && !reported.has(owner))
    const left = await leftRunning(isWanted, patienceMs)
    if (left.length > 0) {
      reported.add(test)
      fail(test, 'it left something running', left.join('\n'))
    }
  }
  await removeFolders(test).catch(failWith('its folder could not be removed'))
}

async function within(boundMs: number, run: () => Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const bound = new Promise((_, reject) => {
    timer = setTimeout(() => reject(`it did not end within ${boundMs} ms`), boundMs)
  })
  await Promise.race([run(), bound]).finally(() => clearTimeout(timer))
}

/**
 * Fails a test that has made its last assertion. tap takes no more of them, but prints the options
 * of a failed test.
 */
function fail(test: Test, what: string, details: string): void {
  print(test, what, details)
  test.options[what] = details
  test.once('complete', (results) => Object.assign(results, { ok: false }))
  process.exitCode = 1
}

function printIfFailed(test: Test, { ok, message, extra }): void {
  // The result of a subtest has a parent, and only repeats its failure.
  if (ok || extra.todo || extra.skip || extra.parent) return
  print(test, message, [extra.diff, extra.stack].join('\n'))
}

function print(test: Test, what: string, details = ''): void {
  const title = test === root ? FILE : `${placeOf(test)} ${test.name}`
  const lines = details.split('\n').filter((line) => line !== '')
  process.stderr.write(`${[`FAILED ${title}: ${what}`, ...lines.slice(0, 40)].join('\n    ')}\n`)
}

function placeOf({ options: { at } }: Test): string {
  return `${at?.fileName}:${at?.lineNumber}`
}

/** tap would wait until nothing keeps the process alive. */
async function endAfterLastTest(): Promise<void> {
  // The file is loading already, and may add more tests until it has loaded. tap reports its
  // errors.
  await import(pathToFileURL(FILE).href).catch(() => {})
  while (!root.idle) await new Promise((resolve) => root.once('idle', resolve))
  if (!root.ended) root.end()
}

/** tap would first wait for the teardowns and the remaining tests, without a limit. */
function exitAtTimeLimit(): void {
  for (const test of innermost(root)) print(test, 'the time limit of its file has passed')
  process.exit(1)
}

function innermost(test: Test): Test[] {
  const active = [...test.activeSubtests] as Test[]
  return active.length === 0 ? [test] : active.flatMap(innermost)
}

function exit(): void {
  // tap writes its last lines in this turn.
  setImmediate(() => process.stdout.write('', () => process.exit()))
}

function startReaper(): void {
  const script = fileURLToPath(new URL('./reaper.mjs', import.meta.url))
  // tap waits for all that hold our output. Ctrl-C does not reach a detached process.
  const stdio = ['pipe', 'inherit', 'ignore'] as const
  const reaper = spawn(process.execPath, [script], {
    stdio: [...stdio],
    detached: true,
    windowsHide: true,
  })
  const input = reaper.stdin as Socket
  reaper.unref()
  input.unref()
  const prototype = ChildProcess.prototype as ChildProcess & { spawn(options: object): unknown }
  const { spawn: start } = prototype
  prototype.spawn = function (options) {
    const result = start.call(this, options)
    if (this.pid !== undefined) {
      input.write(`+${this.pid}\n`)
      this.once('exit', () => input.write(`-${this.pid}\n`))
    }
    return result
  }
}
