/** What a sweep says of the work of a project's programs, and of what never works. */

import t from 'tap'
import { scenario } from '../../../sim/scenarios/scenario.ts'
import { checkLines, describeCounts } from '../../../sim/sweeps/result-formatting.ts'
import { writeProject } from '../../support/program-files.ts'
import { totalsOf } from '../../support/scenarios.ts'

/** It takes one line, so the code of each program begins in line 2. */
const HEAD = `import { saveFile, startLyre } from 'lyre'; import { all, defineService, serve, use } from 'lyre/services'; import { openFeed } from 'lyre/feeds'; import { openMap } from 'lyre/maps'; import { whileLeader } from 'lyre/leaders'; import http from 'node:http'; import { setTimeout as sleep } from 'node:timers/promises'; const lamp = defineService('lamp'); const lyre = await startLyre({ searchMs: 0 })\n`
const LAMP = 'serve(lyre, lamp, { set() {} })'
const MISSPELT = `lyre.every(2_000, () => use(lyre, defineService('lamb'), { findMs: 500 }).set()`
const CAMERA = { camera: { lyre: 'pipe -- camera', may: { serve: ['lamb'], set: ['motion'] } } }

/**
 * Plays a project with a machine for each program, without faults and with `failOnErrors`.
 * @returns the totals, and what has never worked as `KIND FILE:LINE`, with `!` for a failure.
 */
async function sweep(t, codes, { more = () => {}, leftOut = {}, files = {}, ...settings } = {}) {
  const names = Object.keys(codes)
  const { given, calmMs = 6_000, ...stated } = settings
  const may = { serve: ['*'], call: ['*'], append: ['*'], write: ['*'], lead: ['*'] }
  const programs = Object.fromEntries(names.map((name) => [name, { run: `${name}.mjs`, may }]))
  const all = { ...programs, ...leftOut }
  const machines = Object.fromEntries(Object.keys(all).map((name) => [name, { programs: [name] }]))
  const file = writeProject(t, {
    'lyre.jsonc': JSON.stringify({ name: 'site', programs: all, machines, ...stated }),
    ...Object.fromEntries(names.map((name) => [`${name}.mjs`, HEAD + codes[name]])),
    ...files,
  })

  const played = scenario((tools) => more(tools, tools.project({ file, programs: given })))
  const options = { faults: 'none', stormMs: 0, calmMs, failOnErrors: true }
  const totals = await totalsOf(played, 1, options)
  const found = totals.work.neverWorked.map(
    ({ kind, site, isFailure }) => `${kind} ${/\w+\.mjs:\d+/.exec(site)}${isFailure ? '!' : ''}`,
  )
  return { totals, found, text: checkLines(totals).join('\n') }
}

t.test('a sweep counts what each program has got done, but not what it has printed', async (t) => {
  const { totals, text } = await sweep(t, {
    idle: `await openMap(lyre, 'settings'); console.log('ready'); lyre.join('ALL')`,
    lamp: `${LAMP}; lyre.on('value', () => {}).on('shout', () => {}).join('ALL')
      http.createServer((_, response) => response.end()).listen(80)
      const feed = await openFeed(lyre, 'log'); feed.read(() => {})`,
    panel: `const feed = await openFeed(lyre, 'log'); await sleep(2_000)
      lyre.every(60_000, async () => {
        lyre.set('level', 1); lyre.shout('ALL', 'hello'); await feed.append(1)
        await use(lyre, lamp).set(); await fetch('http://lamp')
        await saveFile(lyre.disk, process.env.HOME + '/last', '1')
      })`,
  })
  t.same(text.split('\n'), [
    '  idle   1 start, no work',
    '  lamp   1 start, 1 value, 1 entry, 1 message, 1 call, 1 request',
    '  panel  1 start, 1 round, 1 value, 1 entry, 1 message, 1 call, 1 request, 1 write',
  ])
  t.equal(describeCounts(totals, false), 'PASSED  1 of 1 seeds ran: 1 passed')
})

t.test(
  'a call without any success is a warning, and a failure if its error is shown',
  async (t) => {
    const { totals, found, text } = await sweep(t, {
      loud: `${MISSPELT}.catch((error) => console.log(error.message)))`,
      quiet: `${MISSPELT}.catch(() => {}))`,
      wide: `try { for await (const _ of all(lyre, lamp, { findMs: 500 }).set()); } catch {}`,
    })
    t.same(found, ['call loud.mjs:2!', 'call quiet.mjs:2', 'call wide.mjs:2'])
    t.match(text, /loud never succeeded with the call lamb.set\(\) at .*no peer serves.*3 times/)
    t.match(describeCounts(totals, false), /^FAILED .* 1 passed; 3 lines of your code never worked/)
  },
)

t.test('a line that fails while the machines boot, and works later, is fine', async (t) => {
  const { found, totals } = await sweep(t, {
    lamp: `await sleep(2_500); ${LAMP}; lyre.join('LAMPS')`,
    panel: `lyre.every(1_000, () => use(lyre, lamp, { findMs: 500 }).set().catch(console.error))
      lyre.every(1_000, () => lyre.waitForPeers(1, { group: 'LAMPS', timeoutMs: 500 }).catch(console.error))`,
    racer: `const late = () => sleep(300).then(() => { throw new Error('timed out') })
      lyre.every(1_000, () => Promise.race([use(lyre, lamp).set(), late()]).catch(console.error))`,
  })
  t.same([found, totals.warningTexts], [[], []])
})

t.test('an error of the class of a fault needs a fault, also one of a script', async (t) => {
  const panel = `await sleep(1_000); console.error(new Error('the upload timed out'))
    await lyre.waitForPeers(5, { timeoutMs: 500 }).catch(console.error)
    await lyre.waitForPeers(5, { timeoutMs: 500 }).catch(() => {})`
  t.same((await sweep(t, { panel })).found, ['error panel.mjs:2!', 'error panel.mjs:3!'])
  const more = ({ script }) => script(({ unplug }) => unplug('panel'))
  t.same((await sweep(t, { panel }, { more })).found, [])
})

t.test('a request is named if it is refused or gets 4xx, also with node:http', async (t) => {
  const { found, text } = await sweep(t, {
    api: `const server = () => http.createServer((_, response) => response.writeHead(404).end())
      server().listen(80); server().listen(81, 'localhost')`,
    panel: `await sleep(500); await fetch('http://api/tikets')
      await fetch('http://api:81').catch(console.error)
      http.get('http://api:81').on('error', console.error)`,
  })
  t.same(found, ['request panel.mjs:2', 'request panel.mjs:3!', 'request panel.mjs:4!'])
  t.match(text, /GET http:\/\/api\/tikets at .*: status 404/)
  t.match(text, /ECONNREFUSED, because api listens only on localhost/)
})

t.test('a mock, a missing right or a program that is left out fails no sweep', async (t) => {
  const files = { 'relay.mjs': '', 'mock.mjs': "export function on() { throw new Error('stuck') }" }
  const { found, text, totals } = await sweep(
    t,
    {
      cloud: `await fetch('https://cloud.example').catch(console.error)`,
      lamp: `import { on } from './relay.mjs'; serve(lyre, lamp, { set: () => on() })`,
      panel: `use(lyre, lamp).set().catch(console.error)
        ${MISSPELT}.catch(console.error))
        lyre.want('motion')`,
    },
    {
      files,
      mocks: { './relay.mjs': 'mock.mjs' },
      leftOut: CAMERA,
      given: { cloud: { fetch: () => Response.error() } },
    },
  )
  t.same(found, ['request cloud.mjs:2', 'key panel.mjs:4', 'call panel.mjs:2', 'call panel.mjs:3'])
  t.match(text, /lamb.set.*camera is left out/)
  t.match(text, /lamp +1 start, 1 call of a mock/)
  t.equal(totals.ending, 'passed')

  const panel = 'use(lyre, lamp, { findMs: 500 }).set().catch(console.error)'
  const programs = {
    lamp: { run: 'lamp.mjs', may: { serve: ['lamp'] } },
    panel: { run: 'panel.mjs' },
  }
  const refused = await sweep(
    t,
    { lamp: LAMP, panel },
    { programs, roles: { everyone: {} }, tolerate: ['forbidden'] },
  )
  t.equal(refused.totals.ending, 'passed')
})

t.test('a program that keeps ending without any work fails', async (t) => {
  const { found, text } = await sweep(t, {
    cron: `lyre.set('level', 1); process.exit(0)`,
    pump: `lyre.every(100, () => console.log('waiting'))
      await sleep(900); process.exit(0)`,
  })
  t.same(found, ['exit pump.mjs:3!'])
  t.match(text, /pump\/pump keeps ending right after its start/)
})

t.test(
  'an await at the top level is named if the program neither passes it nor works',
  async (t) => {
    const stuck = `lyre.waitForPeers(1, { group: 'none' })`
    const files = { 'part.mjs': 'await 1\nawait new Promise(() => {})' }
    const { found } = await sweep(
      t,
      {
        busy: `setInterval(() => lyre.shout('ALL', 'hello'), 500); await ${stuck}`,
        deaf: `lyre.join('ALL')
        try { const options = { default: {
          do: {
          peers: await ${stuck}, first: async () => { await 1 } } } } } catch {}`,
        events: 'async function main() { for await (const _ of lyre.events()); }\nawait main()',
        leader: `await whileLeader(lyre, 'boss', () => new Promise(() => {}), { voters: 'none' })`,
        loop: `await lyre.every(1_000, () => {})`,
        module: `await import('./part.mjs')`,
        poll: `while (true) {\n await sleep(500)\n }`,
        reader: `await (await openFeed(lyre, 'log')).read(() => {})`,
      },
      { files },
    )
    t.same(found, ['await deaf.mjs:5', 'await part.mjs:2'])
  },
)

t.test('a key or group is named if a program subscribes to it in vain', async (t) => {
  const { found, text } = await sweep(t, {
    door: `lyre.join('DOORS'); lyre.set('open', true); lyre.shout('BELLS', 'ring')`,
    panel: `lyre.want(['open', 'rooms/*']); lyre.on('shout', () => {}).join('BELLS')
      lyre.values('opne')
      lyre.join('BELS')`,
  })
  t.same(found, ['group panel.mjs:4', 'key panel.mjs:3'])
  t.match(text, /panel subscribes to the key opne at .*, which no simulated program ever sets/)
})

t.test('tolerate covers each of these warnings', async (t) => {
  const codes = {
    call: `${MISSPELT}.catch(console.error)); lyre.want('opne')`,
    exit: 'process.exit(0)',
    wait: 'await new Promise(() => {})',
  }
  const tolerate = ['lamb.set', 'key opne', 'exit keeps ending', 'wait.mjs:2']
  t.same((await sweep(t, codes, { tolerate })).found, [])
})

t.test('neither a script nor a function of the test is judged', async (t) => {
  const { defineService, use } = await import('../../../src/libraries/services/index.ts')
  const callInVain = (lyre) =>
    use(lyre, defineService('lamb'), { findMs: 500 }).set().catch(console.error)
  const more = ({ script, program, always }, site) => {
    const panels = site.program('panel')
    program('customer', ({ lyre }) => callInVain(lyre), { roles: ['owner'] })
    always('it reads', () => panels.running.every(({ lyre }) => lyre.values('opne').length === 0))
    script(({ lyre }) => callInVain(lyre))
  }
  const { found, totals } = await sweep(t, { panel: '' }, { more })
  t.same([found, totals.ending], [[], 'passed'])
})

t.test('a helper beside a project is a device, and is told of roles if it needs one', async (t) => {
  const { defineService, use } = await import('../../../src/libraries/services/index.ts')
  const beside = (main) =>
    sweep(
      t,
      { lamp: LAMP },
      { roles: { everyone: {} }, more: ({ program }) => program('customer', main) },
    )
  t.equal((await beside(() => {})).totals.ending, 'passed')
  const call = ({ lyre }) => lyre.every(1_000, () => use(lyre, defineService('lamp')).set())
  await t.rejects(beside(call), /customer needs a right beside project\(\).*option roles/)
})

t.test('an own timeout or abort is fine if its catch is passed at other times', async (t) => {
  const late = `let count = 0; const late = async (each) => { await sleep(100); if (count++ % each === 0) throw new Error('timed out') }\n`
  const { found } = await sweep(t, {
    always: `${late}lyre.every(500, async () => { try { return await late(1) } catch (error) { console.log(error.message) } })`,
    block: `${late}lyre.every(500, async () => { try { return await late(3) } catch (error) { console.log(error.message) } })`,
    handler: `${late}lyre.every(500, () => late(3).catch((error) => console.log(error.message)))`,
    stream: `http.createServer((_, response) => response.write('event')).listen(80)
      for (;;) try { await sleep(100); await (await fetch('http://localhost', { signal: AbortSignal.timeout(900) })).text() } catch (error) { console.log(error.message) }`,
  })
  t.same(found, ['error always.mjs:2!'])
})

t.test('a helper that works for one target still names another that never does', async (t) => {
  const panel = `const set = (name) => use(lyre, defineService(name), { findMs: 2_000 }).set().catch(console.error)
    lyre.every(1_000, () => Promise.all(['lamp', 'lamb'].map(set)))`
  const { found, text } = await sweep(t, { lamp: LAMP, panel })
  t.same(found, ['call panel.mjs:2'])
  t.match(text, 'the call lamb.set()')
})

t.test('a request that a mock refuses hides no other error of its program', async (t) => {
  const gateway = `await fetch('https://cloud.example'); await sleep(1_000)
    console.error(new Error('the calibration is missing'))`
  const given = { gateway: { fetch: () => new Response(null, { status: 404 }) } }
  t.same((await sweep(t, { gateway }, { given })).found, [
    'request gateway.mjs:2',
    'error gateway.mjs:3',
  ])
})

t.test('a line that has worked, and fails until the end without a fault, is named', async (t) => {
  const call = (method) =>
    `lyre.every(500, () => use(lyre, lamp, { timeoutMs: 200 }).${method}().catch(console.error))`
  const { found, text, totals } = await sweep(t, {
    lamp: `const answer = (isInTime, count = 0) => () => isInTime(count++) || new Promise(() => {})
      serve(lyre, lamp, { set: answer((count) => count === 0), get: answer((count) => count % 7 === 0) })`,
    panel: `${call('set')}\n${call('get')}`,
  })
  t.same(found, ['stopped panel.mjs:2'])
  t.match(text, /panel\/panel no longer succeeds with the call lamp.set\(\) at .*: TimeoutError/)
  t.match(describeCounts(totals, false), /^PASSED .*; 1 line of your code stopped working$/)
})

t.test('a request that is never answered has no success', async (t) => {
  const codes = {
    api: 'http.createServer(() => {}).listen(80)',
    panel: `await sleep(500); fetch('http://api')
      await sleep(11_000); fetch('http://api')`,
  }
  const { found, text } = await sweep(t, codes, { calmMs: 12_000 })
  t.same(found, ['request panel.mjs:2'])
  t.match(text, /GET http:\/\/api at .*: no answer within 11 s/)
})

t.test('the warning of a request names the error behind its 4xx', async (t) => {
  const { text } = await sweep(t, {
    api: `http.createServer((request, response) => {
      try { response.end(request.body.plate) } catch (error) { response.writeHead(400).end() } }).listen(80)`,
    panel: `await sleep(500); await fetch('http://api')`,
  })
  t.match(text, /status 400, after an error at \S*api.mjs:3:\d+: TypeError: Cannot read/)
})

t.test('a call of a service that no program serves is named also under a fault', async (t) => {
  const more = ({ script }) => script(({ unplug }) => unplug('panel'))
  const panel = `${MISSPELT}.catch(console.error))
    lyre.every(2_000, () => use(lyre, lamp, { findMs: 500 }).set().catch(console.error))`
  t.same((await sweep(t, { lamp: LAMP, panel }, { more })).found, ['call panel.mjs:2'])
})

t.test('an await in a function is named like one at the top level', async (t) => {
  const { found } = await sweep(t, {
    done: `async function main() { if (await 1) return; await 2 }; main()
      void (async () => { await Promise.reject(new Error('none')) })().catch(() => {})`,
    main: `async function main() {
      await sleep(100)
      await lyre.waitForPeers(1, { group: 'none' }) }; main().catch(console.error)`,
    method: `new (class { async start() { const text = \`\n}\`; await new Promise(() => {}); return \`\n  }\` } })().start()`,
    outer: `const main = async () => { await new Promise(() => {}) }
      await main()`,
  })
  t.same(found, ['await main.mjs:4', 'await method.mjs:3', 'await outer.mjs:3'])
})

t.test(
  'a feed is named if a program reads it, and others append only to other feeds',
  async (t) => {
    const read = (name) => `(await openFeed(lyre, '${name}')).read(() => {})`
    const { found, text } = await sweep(t, {
      logger: `void ${read('log')}\nvoid ${read('lgo')}`,
      sensor: `await (await openFeed(lyre, 'log')).append(1)`,
    })
    t.same(found, ['feed logger.mjs:3'])
    t.match(text, /subscribes to the feed lgo at .*, which no simulated program ever appends to/)
  },
)

t.test(
  'an own timeout whose success Lyre cannot see is fine if its program delivers',
  async (t) => {
    const late = (each) =>
      `let count = 0; const late = async () => { if (count++ % ${each} === 0) throw new Error('timed out'); lyre.set('level', count) }\n`
    const settle = `setInterval(async () => console.log(...(await Promise.allSettled([late()])).map(({ reason }) => reason)), 500)`
    const { found } = await sweep(t, {
      always: late(1) + settle,
      endless: `${late(3)}for (;;) try { for (;;) { await sleep(500); await late() } } catch (error) { console.log(error) }`,
      round: `${late(9)}lyre.every(500, late)`,
      settled: late(3) + settle,
    })
    t.same(found, ['error always.mjs:2!'])
  },
)

t.test('a bug behind a 4xx is a warning, unless its catch is passed at other times', async (t) => {
  const api = `const notes = []; http.createServer(({ url }, response) => {
      if (url === '/add') try { notes.puhs(1) } catch (error) { console.error(error); response.statusCode = 400 }
      else try { url.split('?')[1].trim() } catch (error) { console.error(error); response.statusCode = 400 }
      response.end() }).listen(80)`
  const panel = `await sleep(500); for (const path of ['add', 'find', 'find?a']) await fetch('http://api/' + path)`
  t.same((await sweep(t, { api, panel })).found, ['error api.mjs:3'])
})

t.test('a helper that works for one peer or path still names a misspelt one', async (t) => {
  const { found, text } = await sweep(t, {
    lamp: `${LAMP}; http.createServer(({ url }, response) => response.writeHead(url === '/on' ? 200 : 404).end()).listen(80)`,
    panel: `await sleep(500); for (const path of ['on', 'no', 'lamps/7']) await fetch('http://lamp/' + path)
      for (const peer of ['lamp/lamp', 'lmap/lamp']) await use(lyre, lamp, { peer, findMs: 1_000 }).set().catch(console.error)`,
  })
  t.same(found, ['request panel.mjs:2', 'call panel.mjs:3'])
  t.match(text, /GET http:\/\/lamp\/no at .*lamp.set\(\) of lmap\/lamp at/s)
})

t.test(
  'a tolerated error, or a local server that may be none of the project, fails no client',
  async (t) => {
    const codes = {
      camera: `http.createServer((_, response) => {
      try { throw new Error('no photo yet') } catch (error) { response.writeHead(500).end() } }).listen(80)`,
      logger: `if (process.env.PORT) http.createServer().listen(80)
      await fetch('http://localhost:8086').catch(console.error)`,
      panel: `await sleep(500); const { status } = await fetch('http://camera'); console.error(new Error('got ' + status))`,
    }
    const { found } = await sweep(t, codes, { tolerate: ['no photo yet'] })
    t.same(found, ['request logger.mjs:3', 'request panel.mjs:2'])
  },
)

t.test('both ends may print an error when a fault cuts an answer', async (t) => {
  const hub = `import { finished } from 'node:stream/promises'; http.createServer((_, response) => {
      response.write('row'); finished(response).catch(console.error); setTimeout(() => response.destroy(), 500) }).listen(80)`
  const panel = `await sleep(500); http.get('http://hub', (answer) => answer.on('aborted', () => console.error(new Error('cut'))))`
  const more = ({ script }) => script(({ unplug }) => unplug('other'))
  const { totals } = await sweep(t, { hub, other: '', panel }, { more })
  t.same(totals.warningTexts, [])
})

t.test('a key that a program reads and does not want is named', async (t) => {
  const files = {
    'fan.mjs': `import { startLyre } from 'lyre'; (await startLyre({ want: [] })).values('level')`,
  }
  const { text } = await sweep(t, { fan: '', sensor: `lyre.set('level', 1)` }, { files })
  t.match(text, /warning: values\('level'\) is always empty/)
})

t.test('an await is named whatever the form of its function and its statement', async (t) => {
  const stuck = '\nawait new Promise(() => {})'
  const { found } = await sweep(t, {
    arrow: `const main = async () => console.log(${stuck}); main()`,
    branch: `async function main() { if (!lyre) await 1; else ${stuck} }; main()`,
    choice: `async function main(word) { switch (word) { case 'run': ${stuck} } }; main('run')`,
    computed: `new (class { async ['st' + 'art']() { ${stuck} } })().start()`,
    defaults: `async function main(argv = process.argv.slice(2)) { ${stuck} }; main()`,
  })
  const names = ['arrow', 'branch', 'choice', 'computed', 'defaults']
  t.same(
    found,
    names.map((name) => `await ${name}.mjs:3`),
  )
})

t.test('an await that ends is not named, whatever its form', async (t) => {
  const { found, totals } = await sweep(t, {
    curried:
      'const add = async (a) => (await a) && (async (b) => ({ sum: a + await b })); (await add(1))(2)',
    labelled: 'again: for (let at = await 0; ; at++) { await sleep(500); continue again }',
    loop: 'async function main(ms = Number(500)) { for (;;) await sleep(ms) }; main()',
  })
  t.same([found, totals.ending], [[], 'passed'])
})

t.test('a function whose awaits cannot be marked still runs', async (t) => {
  const twice = `async function main() { await 1; var set; function set() { lyre.set('level', 1) }; set() }; await main()`
  t.match((await sweep(t, { twice })).text, 'twice  1 start, 1 value')
})

t.test('a program that never reads a broken stream again has stopped its work', async (t) => {
  const read = `try { for await (const _ of use(lyre, lamp).watch()); } catch (error) { console.error(error) }`
  const codes = {
    lamp: `serve(lyre, lamp, { async *watch() { for (;;) yield sleep(500) } })`,
    once: read,
    again: `for (;;) ${read}`,
  }
  const more = ({ script }, site) =>
    script(({ sleep }) => sleep(2_000).then(() => site.program('lamp').copies[0].kill()))
  const { text } = await sweep(t, codes, { more })
  t.same(text.match(/\w+ stopped its work/g), ['once stopped its work'])
})

t.test('a bug in a mock is a warning', async (t) => {
  const files = { 'probe.mjs': '', 'mock.mjs': 'export const read = () => missing' }
  const sensor = `import { read } from './probe.mjs'; try { read() } catch (error) { console.error(error) }`
  const { found } = await sweep(t, { sensor }, { files, mocks: { './probe.mjs': 'mock.mjs' } })
  t.same(found, ['error mock.mjs:1'])
})

t.test('a path that has worked and then gets only 404 has stopped working', async (t) => {
  const { found } = await sweep(t, {
    api: `let count = 0; http.createServer((_, response) => response.writeHead(count++ ? 404 : 200).end()).listen(80)`,
    panel: `await sleep(500); lyre.every(500, () => fetch('http://api/session'))`,
  })
  t.same(found, ['stopped panel.mjs:2'])
})

t.test(
  'a write before a stuck await does not hide it, but writes during it are work',
  async (t) => {
    const write = `saveFile(lyre.disk, process.env.HOME + '/log', 'up')`
    const { found } = await sweep(t, {
      busy: `setInterval(() => ${write}, 1_000); await new Promise(() => {})`,
      stuck: `await ${write}\nawait new Promise(() => {})`,
    })
    t.same(found, ['await stuck.mjs:3'])
  },
)
