/** Whether code has noticed the abort of its signal. Spec: jobs.md 8. */

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { abortAndWatch } from '../../../../src/host/system/noticed-abort.ts'

const ignore = () => {}
const follow = (signal) => AbortSignal.any([AbortSignal.any([signal])])
const download = (signal) => fetch('data:,page', { signal }).then((response) => response.text())
/** Its request never gets a connection. */
const hang = (signal) =>
  fetch('http://127.0.0.1/', { signal, dispatcher: { dispatch: () => true } })

/** Its whole response arrives at once. */
function post(signal) {
  const dispatch = (_, handler) => {
    // The fetch() of Node.js 26 has only the newer methods of a handler.
    if (handler.onConnect === undefined) {
      const controller = { abort: ignore, pause: ignore, resume: ignore, rawHeaders: [] }
      handler.onRequestStart(controller)
      handler.onResponseStart(controller, 200, {}, 'OK')
      handler.onResponseData(controller, Buffer.from('sent'))
      handler.onResponseEnd(controller, {})
    } else {
      handler.onConnect(ignore)
      handler.onHeaders(200, [], ignore, 'OK')
      handler.onData(Buffer.from('sent'))
      handler.onComplete([])
    }
  }
  const request = { method: 'POST', body: 'mail', signal, dispatcher: { dispatch } }
  return fetch('http://127.0.0.1/', request)
}

/** @param use gets the signal, and a promise that resolves a turn after the abort. */
async function isNoticed(use) {
  const controller = new AbortController()
  let proceed = ignore
  const using = use(
    controller.signal,
    new Promise((resolve) => {
      proceed = resolve
    }),
  )
  for (let turn = 0; turn < 5; turn++) await nextTurn()
  const hasNoticed = abortAndWatch(controller, new Error('stop'), { defer: setImmediate })
  setImmediate(proceed)
  await using
  return hasNoticed()
}

const UNNOTICED = {
  'never uses its signal': (_, later) => later,
  'has checked it before': async (signal, later) => {
    signal.throwIfAborted()
    if (!signal.aborted) await later
  },
  'has finished a wait with it': (signal, later) => nextTurn(0, { signal }).then(() => later),
  'has finished a fetch() with it': (signal, later) => download(signal).then(() => later),
  'has read the response to a POST': async (signal, later) => {
    await (await post(signal)).text()
    await later
  },
  'has finished a fetch() with a follower': (signal, later) =>
    download(follow(signal)).then(() => later),
  'has removed its listener': (signal, later) => {
    signal.addEventListener('abort', ignore)
    signal.removeEventListener('abort', ignore)
    return later
  },
}

const NOTICED = {
  'reads aborted': (signal, later) => later.then(() => signal.aborted),
  'reads the reason': (signal, later) => later.then(() => signal.reason),
  'catches throwIfAborted()': (signal, later) =>
    later.then(() => signal.throwIfAborted()).catch(ignore),
  'has a listener': (signal, later) => {
    signal.addEventListener('abort', ignore)
    return later
  },
  'uses a copy of undici, whose late reads may be hidden': (signal, later) => {
    const requestFinalizer = new FinalizationRegistry(ignore)
    signal.addEventListener('abort', () => requestFinalizer.unregister(signal))
    return later
  },
  'has set onabort': (signal, later) => {
    signal.onabort = ignore
    return later
  },
  'has its wait ended': (signal, later) => sleep(60_000, 0, { signal }).catch(() => later),
  'begins a wait too late': (signal, later) =>
    later.then(() => nextTurn(0, { signal })).catch(ignore),
  'reads a follower': (signal, later) => {
    const follower = follow(signal)
    return later.then(() => follower.aborted)
  },
  'has a wait with a follower ended': (signal, later) =>
    sleep(60_000, 0, { signal: follow(signal) }).catch(() => later),
  'creates a follower too late': (signal, later) => later.then(() => follow(signal).aborted),
  'returns when its fetch() fails': (signal) => hang(signal).catch(ignore),
  'cleans up when its fetch() is aborted': (signal, later) =>
    hang(signal).catch(({ name }) => name && later),
  'reads the body of a response too late': async (signal, later) => {
    const response = await post(signal)
    await later
    await response.text().catch(({ name }) => name)
  },
}

for (const [what, use] of Object.entries(UNNOTICED)) {
  t.test(`code that ${what} has not noticed an abort`, async (t) =>
    t.equal(await isNoticed(use), false),
  )
}

for (const [what, use] of Object.entries(NOTICED)) {
  t.test(`code that ${what} has noticed an abort`, async (t) => t.equal(await isNoticed(use), true))
}

t.test('a program that has turned fetch() off can still be aborted', async (t) => {
  t.intercept(globalThis, 'Request', { value: undefined })
  t.ok(await isNoticed(NOTICED['has a listener']))
})
