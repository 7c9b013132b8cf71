/** Results that do not fit into the memory of their host. Spec: jobs.md 7. */

import t from 'tap'
import { defineQueue } from '../../../../src/libraries/jobs/index.ts'
import { ResultFiles } from '../../../../src/libraries/jobs/result-files.ts'
import { codesOf, openWarehouse } from './warehouse.ts'

const shots = defineQueue('shots')
const pictureOf = (id) => id.padEnd(3_000, '€')
const filesOf = (disk) => disk.paths().filter((path) => path.includes('.results-'))

/** The queue has room for three results, and has done ten jobs. */
async function openStudio(t, settings = {}) {
  const house = await openWarehouse(t, { bytesMax: 25_000, ...settings }, shots)
  const ids = Array.from({ length: 10 }, (_, index) => `page ${index}`)
  await house.worker('ada', ({ id }) => pictureOf(id))
  for (const id of ids) await house.result(await house.add(id))
  return { ...house, ids, disk: house.simulation.disk('office') }
}

t.test('results beyond bytesMax close no queue, and survive a power cut', async (t) => {
  const { simulation, queue, until, result, host, office, ids, disk } = await openStudio(t)
  t.strictSame(codesOf(office), [])
  t.ok(filesOf(disk).length > 0)
  simulation.cutPower('office')
  await host()
  t.equal(await result('page 0'), pictureOf('page 0'))
  t.has(await until(queue.get('page 1')), { state: 'done', result: pictureOf('page 1') })
  t.same(
    (await until(queue.list())).map(({ result }) => result),
    ids.map(pictureOf),
  )
})

t.test('new jobs push results to files, and keep their order meanwhile', async (t) => {
  const { queue, until, worker, add, result, simulation } = await openWarehouse(
    t,
    { bytesMax: 9_000 },
    shots,
  )
  await worker('ada', ({ id }) => pictureOf(id))
  await result(await add('old'))
  t.strictSame(filesOf(simulation.disk('office')), [])
  const jobs = { large: 'x'.repeat(6_000), small: '' }
  await until(
    Promise.all(Object.entries(jobs).map(([id, job]) => queue.add(job, { id, to: 'bob' }))),
  )
  t.same(
    (await until(queue.list())).map(({ id }) => id),
    ['old', 'large', 'small'],
  )
  await t.rejects(until(queue.add(jobs.large)), { code: 'full' })
})

t.test('the host deletes the files of expired jobs and of a crash, and no others', async (t) => {
  const { simulation, queue, until, run, host, disk } = await openStudio(t, { keepMs: 60_000 })
  const [first] = filesOf(disk)
  const foreign = first.replace('shots-', 'other-')
  for (const path of [first.replace(/.\.v1$/, 'x.v1'), foreign]) disk.writeFile(path, 'left')
  await run(62_000)
  t.equal(filesOf(disk).length, 2)
  simulation.cutPower('office')
  await host({ keepMs: 600_000 })
  await run(2_000)
  t.strictSame([filesOf(disk), await until(queue.list())], [[foreign], []])
})

t.test('a result whose file is damaged or missing is an error, and harms no other', async (t) => {
  const { queue, until, result, office, disk } = await openStudio(t)
  const path = filesOf(disk).find((one) => Buffer.from(disk.readFile(one)).includes('page 0'))
  const bytes = Buffer.from(disk.readFile(path))
  bytes[bytes.indexOf('page 0')]++
  disk.writeFile(path, bytes)
  const [damaged, intact] = await until(
    Promise.allSettled(['page 0', 'page 1'].map((id) => queue.result(id))),
  )
  t.match(damaged.reason, { code: 'result', message: /work is done, but .* is damaged$/ })
  t.equal(intact.value, pictureOf('page 1'))

  await until(office.disk.rm(path))
  await t.rejects(result('page 1'), { code: 'result', message: /ENOENT/ })
  t.has(await until(queue.get('page 1')), { state: 'done', error: { code: 'result' } })
  t.strictSame(codesOf(office), ['queue-damaged'])
})

t.test('files leave the reserve of the disk free, and a refused job learns that', async (t) => {
  const { add, result, run, office, disk } = await openStudio(t)
  disk.bytesMax = 4_000_000
  disk.writeFile('/other', new Uint8Array(2_900_000))
  const before = filesOf(disk)
  const fill = async () => {
    for (let count = 0; count < 5; count++) await result(await add(`more ${count}`))
  }
  await t.rejects(fill(), { code: 'full', message: /because the disk has to keep .* free/ })
  t.strictSame([filesOf(disk), codesOf(office)], [before, ['queue-full']])

  disk.writeFile('/other', '')
  await run(3_000)
  t.strictSame(codesOf(office), [])
  await t.resolves(fill())
})

t.test('the files of a queue have a limit, which counts those of earlier runs', async (t) => {
  const { office, until } = await openWarehouse(t)
  const open = async () => {
    const files = new ResultFiles(office, 'shots', 250)
    await until(files.open())
    return files
  }
  const results = Array(3).fill('1'.repeat(100))
  const [{ file }, ...others] = await until((await open()).write(results))
  t.equal(others.length, 1)
  const again = await open()
  await t.rejects(until(again.write(results)), /have reached their 250/)
  await until(again.remove(file))
  await t.resolves(until(again.write(results)))
})
