// Real nodes, because simulated ones free nothing. Neither does Node.js 20.

import t, { type Test } from 'tap'
import { CAN_FREE, isFreed } from '../../../protocol/base/free-buffer.ts'
import {
  createNetworkKey,
  freeContent,
  type Lyre,
  type LyreOptions,
  UsageError,
} from '../../../src/index.ts'
import { all, defineService, serve, use } from '../../../src/libraries/services/index.ts'
import { Pair } from '../../../src/libraries/zeromq/index.ts'
import { createNodes } from '../../support/nodes.ts'
import { pattern } from '../../support/octets.ts'
import { startNodes } from '../../support/simulation.ts'

const PICTURE = pattern(150_000)

function isPicture(frame: unknown): boolean {
  return Buffer.compare(frame as Uint8Array, PICTURE) === 0
}

/** Two nodes, each with one handler. receive() gets a picture to the viewer. */
async function studio(t: Test, options: LyreOptions = {}) {
  const [camera, viewer] = await createNodes(t, ['camera', 'viewer'], options)
  const receive = async (): Promise<Uint8Array> => {
    camera.lyre.whisper('viewer', PICTURE)
    return (await viewer.next('whisper')).content[0] as Uint8Array
  }
  return { camera, viewer, receive }
}

t.test('only the large frames of the given message are freed', async (t) => {
  const { camera, viewer, receive } = await studio(t)
  const kept = await receive()
  camera.lyre.whisper('viewer', ['title', PICTURE])
  const { content } = await viewer.next('whisper')

  t.equal(freeContent(content), CAN_FREE)
  t.strictSame(content.map(isFreed), [false, CAN_FREE])
  t.notOk(freeContent(content))
  t.notOk(freeContent(PICTURE))
  t.ok(isPicture(kept))
  if (CAN_FREE) t.throws(() => viewer.lyre.whisper('camera', content), /was freed/)
})

t.test('anything but content is refused', async (t) => {
  for (const wrong of [undefined, 'text', { content: [] }, [null]]) {
    t.throws(() => freeContent(wrong as never), UsageError)
  }
})

for (const kind of ['open', 'sealed']) {
  t.test(`echoes that wait in the queues of ${kind} nodes arrive whole`, async (t) => {
    const options = kind === 'sealed' ? { networkKey: await createNetworkKey() } : {}
    const { camera, viewer, receive } = await studio(t, options)
    const frames: Uint8Array[] = []
    for (let count = 0; count < 60; count++) frames.push(await receive())
    const last = await receive()

    for (const frame of frames) viewer.lyre.whisper('camera', frame)
    viewer.lyre.whisper('camera', last.subarray(0, 9))
    freeContent([...frames, last])

    const echoes: unknown[] = []
    for (const _ of frames) echoes.push((await camera.next('whisper')).content[0])
    t.ok(echoes.every(isPicture))
    t.strictSame((await camera.next('whisper')).content, [PICTURE.subarray(0, 9)])
    await viewer.lyre.stop()
    t.equal(frames.some(isFreed), CAN_FREE)
  })
}

t.test('content that another node or a socket sends stays whole', async (t) => {
  const { camera, viewer, receive } = await studio(t)
  viewer.lyre.join('WALL')
  await camera.next('join')
  const shouted = await receive()
  camera.lyre.shout('WALL', shouted)
  freeContent(shouted)
  t.ok(isPicture((await viewer.next('shout')).content[0]))

  const from = new Pair()
  const to = new Pair()
  t.teardown(() => from.close())
  t.teardown(() => to.close())
  await to.bind('tcp://127.0.0.1:*')
  const frame = await receive()
  from.connect(to.lastEndpoint as string)
  const sending = from.send(frame.buffer)
  freeContent(frame)
  await sending
  t.ok(isPicture((await to.receive())[0]))
})

t.test('the arguments of calls that wait for a server stay whole', async (t) => {
  const { camera, viewer, receive } = await studio(t)
  const judge = defineService<{ check(frame: Uint8Array): boolean }>('judge')
  const first = await receive()
  const answer = use(viewer.lyre, judge, { findMs: 20_000 }).check(first)
  freeContent(first)
  const second = await receive()
  const replies = all(viewer.lyre, judge, { findMs: 20_000 }).check(second)
  freeContent(second)

  serve(camera.lyre, judge, { check: isPicture })
  t.equal(await answer, true)
  const { value: reply } = await replies[Symbol.asyncIterator]().next()
  t.match(reply, { value: true })
})

t.test('a frame is freed only when the disk has finished with it', async (t) => {
  const { viewer, receive } = await studio(t)
  const { disk } = viewer.lyre
  const path = `${t.testdir()}/picture`
  const freeDuring = async <Result>(act: (frame: Uint8Array) => Promise<Result>) => {
    const frame = await receive()
    const work = act(frame)
    freeContent(frame)
    const result = await work
    t.equal(isFreed(frame), CAN_FREE)
    if (CAN_FREE) await t.rejects(act(frame), /was freed/)
    return result
  }

  await freeDuring((frame) => disk.writeFile(path, frame))
  t.ok(isPicture(await disk.readFile(path)))

  const file = await disk.open(path, 'w+')
  await freeDuring((frame) => file.write(frame))
  const { bytesRead } = await freeDuring((frame) => file.read(frame, 0, undefined, 0))
  await file.close()
  t.equal(bytesRead, PICTURE.length)
  t.ok(isPicture(await disk.readFile(path)))
})

t.test('a message with a second receiver is not freed', async (t) => {
  const { viewer, receive } = await studio(t)
  viewer.lyre.once('whisper', () => {})
  t.notOk(freeContent(await receive()), 'a handler')
  viewer.lyre.events()
  t.notOk(freeContent(await receive()), 'a loop')

  const captured = await studio(t, { wire() {} })
  t.notOk(freeContent(await captured.receive()), 'a capture')
})

t.test('the only handler of a channel can free its messages', async (t) => {
  const { camera, viewer } = await studio(t)
  const from = camera.lyre.channel('pictures')
  const to = viewer.lyre.channel('pictures')
  const freeNext = (): Promise<boolean> =>
    new Promise((resolve) => to.once('message', ({ content }) => resolve(freeContent(content))))
  from.once('enter', ({ peer }) => from.send(peer, PICTURE))
  t.equal(await freeNext(), CAN_FREE)

  from.shout(PICTURE)
  t.strictSame(await Promise.all([freeNext(), freeNext()]), [false, false])
})

t.test('simulated nodes free nothing, because they share their content', async (t) => {
  const { simulation, nodes } = await startNodes(t, { name: 'camera' }, { name: 'viewer' })
  await simulation.run(3_000)
  const [camera, viewer] = nodes as [Lyre, Lyre]
  const results: boolean[] = []
  viewer.on('whisper', ({ content }) => results.push(freeContent(content)))
  camera.whisper('viewer', PICTURE)
  await simulation.run(1_000)
  t.strictSame(results, [false])
})
