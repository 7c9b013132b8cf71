/** The files with the records of stopped runs. */

import t from 'tap'
import { LOG_EVENTS, LOG_LEVELS } from '../../../protocol/log/log.ts'
import { Backlog, FREE_FILE, joinFiles } from '../../../protocol/log/log-backlog.ts'
import { OwnRun } from '../../../protocol/log/log-buffers.ts'
import { restoreRuns } from '../../../protocol/log/saved-log-format.ts'

const LIMITS = { recordsMax: 1e6, bytesMax: 1e9 }
const EMPTY = new Backlog([])

/** A run with one error, and so many records of about 1 KiB. */
function runOf(epoch, count, isStopped = true) {
  const identity = { node: 'a'.repeat(32), name: 'pi', epoch, beganAt: 0 }
  const own = new OwnRun({ ...identity, ...LIMITS }, () => {})
  const log = (times, level = LOG_LEVELS.info) => {
    for (let index = 0; index < times; index++)
      own.add({ level, event: LOG_EVENTS.text, text: 'x'.repeat(950) }, 0, 0)
    own.settle()
  }
  log(1, LOG_LEVELS.error)
  log(count)
  const dates = { endedAt: 0, timeMs: undefined }
  return { ...identity, levelBuffers: own.levelBuffers, bootId: 'boot', dates, isStopped, log }
}

const store = (backlog, runs) => backlog.with(backlog.overflowOf(runs))
const infoOf = ({ levelBuffers }) => levelBuffers.get(LOG_LEVELS.info)
const restore = (main, { files }) => restoreRuns({ runs: joinFiles(main, files) }, 'boot')
const spansOf = (runs) => runs.map((run) => [run.epoch, infoOf(run).first, infoOf(run).last])

t.test('only stopped runs that the main file would cut need a backlog (log.md 8.7)', async (t) => {
  const countOf = (...runs) => EMPTY.overflowOf(runs).length
  t.equal(countOf(runOf(1, 100)), 0)
  t.equal(countOf(runOf(1, 300, false)), 0)
  t.equal(countOf(runOf(1, 300)), 3)
  t.equal(countOf(runOf(1, 100), runOf(2, 100, false)), 1)
  t.equal(countOf(...Array.from({ length: 40 }, (_, epoch) => runOf(epoch, 1, epoch === 10))), 1)
  t.strictSame(Object.keys(EMPTY.mainFileOf([runOf(1, 1)], [])), ['runs'])
})

t.test('the files give each run back whole, in its order (log.md 8.9)', async (t) => {
  const runs = [runOf(3, 10, false), runOf(2, 300), runOf(1, 10, false)]
  const backlog = store(EMPTY, runs)
  const main = backlog.mainFileOf(runs, runs, runs[2])
  t.strictSame(backlog.overflowOf(runs), [])
  t.strictSame(
    main.runs.map(({ epoch }) => epoch),
    [3, 1],
  )
  t.strictSame(spansOf(restore(main, backlog)), spansOf(runs))
  const unordered = restore({ runs: main.runs }, backlog).map(({ epoch }) => epoch)
  t.strictSame(unordered, [2, 3, 1], 'without the order, the backlog comes first')
})

t.test('the main file has the latest records of its writer too (log.md 8.9)', async (t) => {
  const run = runOf(1, 300)
  const backlog = store(EMPTY, [run])
  const main = backlog.mainFileOf([run], [], run)
  t.ok(infoOf(restoreRuns(main, 'boot')[0]).size > 100)
  t.strictSame(spansOf(restore(main, backlog)), [[1, 1, 300]])
})

t.test('a run that goes on adds only its new records (log.md 8.8)', async (t) => {
  const run = runOf(1, 300)
  const before = store(EMPTY, [run])
  run.log(200)
  run.log(1, LOG_LEVELS.debug)
  const backlog = store(before, [run])
  t.equal(backlog.files.length, before.files.length + 2)
  t.strictSame(spansOf(restore({ runs: [] }, backlog)), [[1, 1, 500]])

  const [cut] = restore(before.mainFileOf([run], []), before)
  t.ok(infoOf(cut).first > 300, 'without them, the records before the hole are a gap')
})

t.test('the main file has how far collectors are in the backlog (log.md 8.9)', async (t) => {
  for (const position of ['safe', 'given', 'seen']) {
    const run = runOf(1, 300)
    const backlog = store(EMPTY, [run])
    infoOf(run)[position] = 250
    t.has(infoOf(restore(backlog.mainFileOf([run], [run]), backlog)[0]), { [position]: 250 })
  }
})

t.test(
  'the oldest files give way beyond 1 MiB or 32 files, errors last (log.md 8.8)',
  async (t) => {
    const runs = [runOf(1, 900), runOf(2, 900)]
    const backlog = store(store(EMPTY, runs.slice(0, 1)), runs)
    const [first, second] = restore(backlog.mainFileOf(runs, runs), backlog)
    t.ok(infoOf(first).first > 750 && first.levelBuffers.get(LOG_LEVELS.error).size === 1)
    t.equal(infoOf(second).size, 900)
    t.equal(EMPTY.with(Array(40).fill(FREE_FILE)).files.length, 32)
  },
)

t.test('a file counts only while one of its runs needs saving (log.md 8.8)', async (t) => {
  const runs = [runOf(1, 200), runOf(2, 200)]
  const { files } = store(store(EMPTY, runs.slice(0, 1)), runs)
  const rest = Backlog.of(files.toReversed(), runs.slice(1))
  t.strictSame([rest.files, ...runs.map((run) => rest.has(run))], [files.slice(2), false, true])
})
