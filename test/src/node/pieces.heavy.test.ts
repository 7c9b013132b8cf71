// Shouts in pieces between whole nodes, on a narrow link.

import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { createNetworkKey } from '../../../src/index.ts'

const BYTES = 50_000

/** A camera that has overloaded its link for long enough to send pieces. */
async function overloaded(t, options = {}) {
  const simulation = new Simulation({
    seed: 1,
    fidelity: 'wire',
    links: { bandwidthBytes: 250_000 },
  })
  t.teardown(() => simulation.stop())
  const traced = { in: [], out: [] }
  const wire = ({ direction, message }) => {
    if (message?.group?.match(/CAMERA|piece/)) traced[direction].push(message.content[0].length)
  }
  const camera = simulation.createLyre({ overflow: { CAMERA: 'keep-latest' }, wire, ...options })
  const screen = simulation.createLyre({ wire, ...options })
  const pictures = []
  screen.on('shout', ({ content }) => pictures.push(content[0])).join('CAMERA')
  await Promise.all([camera.start(), screen.start()])
  await simulation.runUntil(camera.waitForPeers(1, { group: 'CAMERA' }))

  const sent = { count: 0 }
  camera.every(50, () => void camera.shout('CAMERA', new Uint8Array(BYTES).fill(++sent.count)))
  await simulation.run(6_000)
  return { simulation, camera, screen, pictures, traced, sent }
}

/** The longest time that one of some whispers takes. */
async function slowestWhisperMs({ simulation, camera, screen }) {
  let slowestMs = 0
  for (let count = 0; count < 5; count++) {
    const sentAt = simulation.now
    camera.whisper(screen.uuid, 'brake')
    await simulation.runUntil(new Promise((resolve) => screen.once('whisper', resolve)))
    slowestMs = Math.max(slowestMs, simulation.now - sentAt)
    await simulation.run(70)
  }
  return slowestMs
}

const isWhole = (picture) =>
  picture.length === BYTES && picture.every((byte) => byte === picture[0])

t.test('on a sealed link, a whisper does not wait for a picture', async (t) => {
  const site = await overloaded(t, { networkKey: await createNetworkKey() })
  t.ok((await slowestWhisperMs(site)) < 30)
  t.ok(site.pictures.every(isWhole))
})

t.test('pieces go on over a connection that breaks and resumes', async (t) => {
  const site = await overloaded(t)
  const { simulation, camera, screen, pictures } = site
  screen.on('exit', ({ cause }) => cause === 'stop' || t.fail(`an exit by ${cause}`))
  const count = pictures.length
  simulation.reset(camera, screen)
  await simulation.run(10_000)
  t.ok(pictures.length > count + 40)
  t.ok(pictures.every(isWhole))
  t.ok((await slowestWhisperMs(site)) < 30)
})

t.test('a stop sends the last shout, and traces show each one whole', async (t) => {
  const { simulation, camera, pictures, traced, sent } = await overloaded(t)
  await simulation.runUntil(camera.stop())
  t.equal(pictures.at(-1)[0], sent.count)
  const sizes = pictures.map(({ length }) => length)
  t.strictSame(traced, { in: sizes, out: sizes })
})
