/** /lyre.js in a real browser. */

import t from 'tap'
import { text } from '../../src/index.ts'
import { callContext, defineService, serve, use } from '../../src/libraries/services/index.ts'
import { serveWeb } from '../../web/server/index.ts'
import { LAN_NAME, openSite } from '../support/browser.ts'
import { eventually } from '../support/heard.ts'
import { openRelay } from '../support/relay.ts'

const OPTIONS = { app: t.testdir({ 'index.html': '' }), aliases: [LAN_NAME], token: 'x'.repeat(16) }

/** A tab with the globals `api`, `lyre`, and `heard`: all its events. */
async function joinTab({ server, open }, name = 'tab', port = server.port) {
  const page = await open(server.joinUrl.replace(/127.0.0.1:\d+/, `${LAN_NAME}:${port}`))
  await page.evaluate(`import('/lyre.js').then((module) => { api = module })`)
  await page.evaluate(async (name) => {
    Object.assign(globalThis, { lyre: await api.join({ name, groups: ['G'] }), heard: [] })
    const read = async () => {
      for await (const event of lyre.events()) heard.push(event)
    }
    read()
    await lyre.waitForPeers(2)
  }, name)
  return page
}

const until = (page, condition) => eventually(String(condition), () => page.evaluate(condition))

t.test('a tab has messages, values and errors like a program', async (t) => {
  const site = await openSite(t, OPTIONS)
  const { ada } = site
  ada.lyre.set('raw', Uint8Array.of(255))
  const page = await joinTab(site)

  await page.evaluate(() => lyre.whisper('ada', ['é', Uint8Array.of(255, 0)]))
  const { peer, content } = await ada.next('whisper', 'tab')
  ada.lyre.whisper(peer, content)
  await until(page, () => heard.some(({ content }) => content?.join(' ') === '195,169 255,0'))
  await until(page, () => lyre.values('raw')[0]?.value[0] === 255)

  await page.evaluate(() =>
    lyre.set('tilt', {
      secret: 7,
      toJSON() {
        return { x: 1 }
      },
    }),
  )
  t.match(await ada.next('value', 'tab'), { key: 'tilt', value: { x: 1 } })

  const errors = await page.evaluate(() => {
    const wrong = [
      lyre.join(''),
      lyre.shout('G', 7),
      lyre.shout('G', 'x'.repeat(5e6)),
      api.join({ name: 7 }),
      lyre.set('deep', JSON.parse('['.repeat(999) + ']'.repeat(999))),
      lyre.set('map', new Map([[1, 2]])),
    ]
    return Promise.all(
      wrong.map((promise) => promise.catch((error) => error instanceof api.UsageError)),
    )
  })
  t.same(errors, Array(6).fill(true))

  await page.evaluate(() => Promise.all([lyre.whisper('ada', 'bye'), lyre.stop()]))
  t.equal(text((await ada.next('whisper')).content), 'bye')
  t.match(await ada.next('exit', 'tab'), { cause: 'goodbye' })
})

t.test('a tab calls and serves, with bytes, streams and errors', async (t) => {
  const site = await openSite(t, OPTIONS)
  const page = await joinTab(site)

  // Both functions run in Node.js and in the tab.
  const provide = (api, lyre) => {
    let end: unknown
    const ended = new Promise((resolve) => {
      end = resolve
    })
    api.serve(lyre, api.defineService('box'), {
      echo: (data) => ({ data, from: api.callContext().peer.name }),
      fail: () => Promise.reject(Object.assign(new Error('no'), { code: 'empty' })),
      ended: () => ended,
      async *count() {
        try {
          for (let count = 0; ; count++) yield count
        } finally {
          end(true)
        }
      },
    })
  }

  const consume = async (api, lyre) => {
    const box = api.use(lyre, api.defineService('box'), { findMs: 30_000 })
    const { data, from } = await box.echo([Uint8Array.of(7)])
    let sum = 0
    for await (const count of box.count()) {
      if (count > 100) break
      sum += count
    }
    const codes = await Promise.all(
      [box.fail(), box.other()].map((call) => call.catch(({ code }) => code)),
    )
    return [from, data[0] instanceof Uint8Array, sum, await box.ended(), ...codes]
  }

  const inNode = { callContext, defineService, serve, use }
  provide(inNode, site.ada.lyre)
  await page.evaluate(`(${provide})(api, lyre)`)

  const results = [true, 5_050, true, 'empty', 'method']
  t.same(await page.evaluate(`(${consume})(api, lyre)`), ['tab', ...results])
  t.same(await consume(inNode, site.ada.lyre), ['ada', ...results])

  const reply = await page.evaluate(async () => {
    for await (const { peer, error } of api.all(lyre, api.defineService('box')).fail())
      return `${peer.name} ${error}`
  })
  t.equal(reply, 'ada CallError: box.fail failed at ada: no')
})

t.test('calls of a tab keep their types, their order and their errors', async (t) => {
  const site = await openSite(t, OPTIONS)
  const page = await joinTab(site)

  // Both functions run in Node.js and in the tab.
  const provide = (api, lyre) => {
    const order = []
    const errors = []
    const validate = (value) => new Promise((done) => setTimeout(done, value[0], { value }))
    const box = api.defineService('box', { note: { arguments: { '~standard': { validate } } } })
    const handlers = {
      echo: (...args) => ({ args, from: api.callContext().peer.name }),
      note: (ms) => order.push(ms),
      story: () => [order, errors],
      fail: () => Promise.reject(new Error('no')),
      async *who() {
        yield api.callContext().peer.name
      },
    }
    api.serve(lyre, box, handlers, { onError: (_, { method }) => errors.push(method) })
  }

  const consume = async (api, lyre) => {
    const box = api.use(lyre, api.defineService('box'), { findMs: 30_000, timeoutMs: Infinity })
    const { args, from } = await box.echo(undefined, new Date(5), Int16Array.of(-2))
    const seen = [from, args[0] === undefined, args[1].getTime(), args[2][0]]
    for await (const name of box.who()) seen.push(name)
    await Promise.all([box.note(50), box.note(0)])
    const { message, reason, method } = await box.fail().catch((error) => error)
    return [...seen, message, reason, method, ...(await box.story())]
  }

  const inNode = { serve, defineService, callContext, use }
  provide(inNode, site.ada.lyre)
  await page.evaluate(`(${provide})(api, lyre)`)

  const results = (caller, server) => [
    ...[caller, true, 5, -2, caller],
    ...[`box.fail failed at ${server}: no`, 'no', 'fail', [50, 0], ['fail']],
  ]
  t.same(await page.evaluate(`(${consume})(api, lyre)`), results('tab', 'ada'))
  t.same(await consume(inNode, site.ada.lyre), results('ada', 'tab'))
})

t.test('more tabs take part than a browser has connections', async (t) => {
  const site = await openSite(t, OPTIONS)
  const pages = []
  for (let count = 0; count < 8; count++) pages.push(await joinTab(site, `tab ${count}`))
  await site.ada.lyre.waitForPeers(8, { group: 'G' })
  t.equal(site.ada.lyre.shout('G', 'hello'), 8)
  for (const page of pages) await until(page, () => heard.some(({ type }) => type === 'shout'))
})

for (const workers of ['with', 'without']) {
  t.test(`broken connections lose and double nothing, ${workers} shared workers`, async (t) => {
    const relay = await openRelay(t)
    const site = await openSite(t, { ...OPTIONS, port: relay.mailboxPort })
    if (workers === 'without') await site.context.addInitScript('delete globalThis.SharedWorker')
    const page = await joinTab(site, 'tab', new URL(relay.endpoint).port)
    site.ada.lyre.on('whisper', ({ peer, content }) => {
      site.ada.lyre.whisper(peer, content)
      if (Number(text(content)) % 700 === 0) relay.cut()
    })
    const numbers = Array.from({ length: 3_000 }, (_, index) => String(index))
    await page.evaluate(
      (numbers) => Promise.all(numbers.map((number) => lyre.whisper('ada', number))),
      numbers,
    )
    await until(page, () => heard.some(({ content = [] }) => api.text(content) === '2999'))
    const echoes = await page.evaluate(() =>
      heard.flatMap(({ content }) => (content ? api.text(content) : [])),
    )
    t.equal(echoes.join(), numbers.join())
  })
}

t.test(
  'a tab that the server has forgotten returns with its groups, values and services',
  async (t) => {
    const site = await openSite(t, OPTIONS)
    const { host, ada, server } = site
    const page = await joinTab(site)
    await page.evaluate(async () => {
      api.serve(lyre, api.defineService('bell'), { ring: () => 'ding' })
      await lyre.set('tilt', 3)
    })
    await server.close()
    await ada.next('exit', 'tab')
    await serveWeb(host.lyre, { ...OPTIONS, port: server.port })
    t.match(await ada.next('join', 'tab'), { group: 'G' })
    t.match(await ada.next('value', 'tab'), { value: 3 })
    t.equal(await use(ada.lyre, defineService('bell')).ring(), 'ding')
    await until(
      page,
      () =>
        heard
          .filter(({ peer }) => peer?.name === 'ada')
          .map(({ type }) => type)
          .join() === 'enter,exit,enter',
    )
  },
)
