/**
 * For aging.heavy.test.ts: `node --allow-natives-syntax --expose-gc aging.mjs FOLDER` lets two
 * nodes with libraries, and two sockets, come and go. It prints the classes of their objects during
 * the last visit, and after it.
 */

import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { createRequire } from 'node:module'
import { setImmediate } from 'node:timers/promises'

const require = createRequire(import.meta.url)
const { createNetworkKey, startLyre } = require('lyre')
const { openFeed } = require('lyre/feeds')
const { publish } = require('lyre/files')
const { openMap } = require('lyre/maps')
const { defineService, serve, use } = require('lyre/services')
const { Pull, Push } = require('lyre/zeromq')

/** V8 fixes the size of the objects of a class when it creates the seventh. */
const VISIT_COUNT = 8
const [folder] = process.argv.slice(2)
const isFast = new Function('object', 'return %HasFastProperties(object)')

async function visit(number, look) {
  const options = { interface: '127.0.0.1', beacon: false, networkKey: await createNetworkKey() }
  const ada = await startLyre({ ...options, state: `${folder}/ada-${number}` })
  const seeds = ada.endpoint
  const bob = await startLyre({ ...options, state: `${folder}/bob-${number}`, seeds })
  const echo = defineService('echo')
  serve(ada, echo, { say: (word) => word })
  await use(bob, echo).say('hello')
  ada.set('celsius', 21)
  await once(bob, 'value')
  await (await openMap(ada, 'doors', { findMs: 0 })).set('card', 'Ada')
  await (await openFeed(ada, 'farm')).append(21)
  await publish(ada, 'LUNCH', [`${folder}/menu.txt`])
  const push = new Push()
  const pull = new Pull()
  await pull.bind('tcp://127.0.0.1:*')
  push.connect(pull.lastEndpoint)
  await Promise.all([push.send('hello'), pull.receive()])
  await look?.()
  for (const socket of [push, pull]) socket.close()
  await Promise.all([ada.stop(), bob.stop()])
}

async function collect() {
  for (let count = 0; count < 3; count++) {
    await setImmediate()
    globalThis.gc()
  }
}

/** All living instances of the classes of the package. */
async function instances() {
  const session = new Session()
  session.connect()
  const { result } = await session.post('Runtime.evaluate', { expression: 'Object.prototype' })
  const found = await session.post('Runtime.queryObjects', { prototypeObjectId: result.objectId })
  const functionDeclaration = 'function () { globalThis.objects = this }'
  await session.post('Runtime.callFunctionOn', { ...found.objects, functionDeclaration })
  session.disconnect()
  const code = Object.keys(require.cache)
    .map((path) => readFileSync(path, 'utf8'))
    .join()
  const ours = new Set(Array.from(code.matchAll(/class [^{\n]*\{/g), ([head]) => head))
  return globalThis.objects.splice(0).filter((object) => {
    const made = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(object), 'constructor')
    if (Object.hasOwn(object, 'constructor') || typeof made?.value !== 'function') return false
    return ours.has(/^class [^{]*\{/.exec(made.value)?.[0])
  })
}

function tell(event, objects) {
  const classes = [...new Set(objects.map((object) => object.constructor.name))].sort()
  console.log(JSON.stringify({ event, classes }))
}

writeFileSync(`${folder}/menu.txt`, 'soup')
for (let number = 0; number < VISIT_COUNT; number++) {
  await visit(number)
  await collect()
}
await visit(VISIT_COUNT, async () => {
  const objects = await instances()
  tell('alive', objects)
  tell(
    'slow',
    objects.filter((object) => !isFast(object)),
  )
})
await collect()
tell('left', await instances())
