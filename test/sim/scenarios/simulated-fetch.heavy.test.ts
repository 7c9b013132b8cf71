/** What fetch() of a program reaches, and how faults hit it. */

import t from 'tap'
import { planScenario } from '../../../sim/scenarios/run.ts'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { storyOf } from '../../../sim/sweeps/result-formatting.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { fault, findFailure, play } from '../../support/scenarios.ts'

const URL = 'https://cloud.example/readings'
const post = (more = {}) => fetch(URL, { method: 'POST', body: 'dry', ...more })

function playWith(servers, main, schedule = []) {
  const define = ({ program, always }) => {
    program('ada', main, { fetch: servers })
    always('nothing', () => true)
  }
  return play(define, schedule)
}

/**
 * Posts once, after the faults have begun.
 * @returns what the server and the program have seen, with the times.
 */
async function exchange(schedule, options = () => ({})) {
  const seen = []
  const see = (text) => seen.push(`${Math.round(performance.now())} ${text}`)
  const server = async (request) => {
    see(`${request.method} ${await request.text()}`)
    return new Response('saved')
  }
  const upload = () =>
    post(options()).then(
      async (response) => see(`${response.status} ${await response.text()}`),
      (error) => see(error.cause?.code ?? error.name),
    )
  await playWith(server, () => void setTimeout(upload, 1_000), schedule)
  return seen
}

t.test('a request reaches the function of the scenario, unless a fault hits it', async (t) => {
  const under = (how) => exchange([fault('fetch', 0, 5_000, { how })])
  t.same(await exchange([]), ['1050 POST dry', '1100 200 saved'])
  t.same(await under('outage'), ['1050 ECONNREFUSED'])
  t.same(await under('503'), ['1100 503 Service Unavailable'])
  t.same(await under('lost'), ['1050 POST dry', '1100 ECONNRESET'])
  t.same(await under('delay'), ['3050 POST dry', '5100 200 saved'])
})

t.test('a timeout or a crash loses a request only until it has arrived', async (t) => {
  const within = (ms) => exchange([], () => ({ signal: AbortSignal.timeout(ms) }))
  t.same(await within(20), ['1020 TimeoutError'])
  t.same(await within(70), ['1050 POST dry', '1070 TimeoutError'])
  const [first] = await exchange([fault('kill', 1_020, 2_000)])
  t.equal(first, '4070 POST dry', 'only the next process gets through')
})

t.test('the longest address answers, and an unknown one is refused', async (t) => {
  const seen = []
  const servers = Object.fromEntries(
    ['http://a.example', 'http://a.example/v1'].map((one) => [one, () => new Response(one)]),
  )
  await playWith(servers, async () => {
    for (const path of ['v1/x', 'v1?x', 'v10']) {
      seen.push(await (await fetch(`http://a.example/${path}`)).text())
    }
  })
  t.same(seen, ['http://a.example/v1', 'http://a.example/v1', 'http://a.example'])
  await t.rejects(
    playWith(servers, () => post()),
    /fetch: \{ 'https:\/\/cloud.example':/,
  )
})

t.test('a wrong option or function is a fault of the scenario', async (t) => {
  await t.rejects(playWith({ 'cloud.example': () => {} }, post), /fetch has to be like/)
  await t.rejects(
    playWith(
      () => 'ok',
      () => post(),
    ),
    /has to return a new Response, not 'ok'/,
  )
  const { failure } = await playWith(
    () => JSON.parse(''),
    () => post(),
  )
  t.match(failure.text, /^the scenario threw SyntaxError/)
})

t.test('the report leads to a request that was not awaited', async (t) => {
  const verdict = await playWith(() => new Response(), () => {
    setTimeout(() => void post().catch(() => {}), 1_000)
    setTimeout(() => JSON.parse(''), 2_000)
  }, [fault('fetch', 0, 5_000, { how: 'outage' })])
  t.match(
    storyOf({ type: 'ended', verdict }).join('\n'),
    /ada sent POST https:\S+:\n +fetch\(\) at \S+simulated-fetch.heavy.test.ts:\d+:\d+ was not awaited, and reached no server\n +called at /,
  )
})

t.test('the everyday faults find an upload that is repeated after a lost answer', async (t) => {
  const played = scenario(({ program, always }) => {
    const ids = []
    const save = async (request) => new Response(String(ids.push(await request.text())))
    const upload = (body) => post({ body }).catch(() => upload(body))
    program('ada', () => void setInterval(() => upload(crypto.randomUUID()), 10_000), {
      fetch: save,
    })
    always('once', () => new Set(ids).size === ids.length)
  })
  t.match(await findFailure(played, 50), { check: 'once', requests: wholeList([{ how: 'lost' }]) })
})

t.test('a program without the option gets no such faults', async (t) => {
  const played = scenario(({ program, always }) => {
    program('ada', () => {})
    always('nothing', () => true)
  })
  t.same(planScenario(played, { seed: 1, faults: 'fetch' }).schedule, [])
})

t.test('a timeout also ends the reading of a body that stalls', async (t) => {
  const { failure } = await playWith(
    () => new Response(new ReadableStream()),
    async () => (await post({ signal: AbortSignal.timeout(500) })).text(),
  )
  t.match(failure, { at: 500, text: /TimeoutError/ })
})
