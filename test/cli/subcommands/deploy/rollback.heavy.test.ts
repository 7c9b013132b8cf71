/** `lyre deploy --back` of a project whose callers need their servers. */

import t from 'tap'
import { begin, FAN, POSIX } from '../../../support/project-site.ts'

const DOOR = { programs: ['door'] }
const PROGRAMS = { fan: { run: 'fan.js' }, door: { run: 'fan.js', may: { serve: ['door'] } } }

/** The callers `a` and `b` and the servers `s` and `t` have got `one`, and then `two`. */
async function beginWithServers(t) {
  const rules = { fails: (_name: string, _text: string) => false }
  const { site, command, describe, boot } = await begin(t, (name) => ({
    trial() {
      site.tried.push(`${name} ${site.read(name)}`)
      if (rules.fails(name, site.read(name))) throw new Error('it has crashed')
    },
  }))
  describe({ programs: PROGRAMS, machines: { a: FAN, b: FAN, s: DOOR, t: DOOR } })
  for (const name of ['s', 't']) await boot(name)
  for (const text of ['one', 'two']) await command('deploy', text)
  site.tried.length = 0

  const texts = () => ['a', 'b', 's', 't'].map((name) => site.read(name)).join(' ')
  return { site, command, rules, texts }
}

for (const caller of ['a', 'b']) {
  t.test(`if the caller ${caller} needs the old servers, they go first`, POSIX, async (t) => {
    const { command, rules, texts } = await beginWithServers(t)
    rules.fails = (name, text) => name === caller && text === 'one' && !texts().endsWith('one one')
    t.match(await command('deploy --back --batch 1'), { code: 0, text: /servers first/ })
    t.equal(texts(), 'one one one one')
    t.has(await command('status'), { code: 0 })

    t.has(await command('deploy --back'), { code: 0 })
    t.equal(texts(), 'two two two two')
  })
}

t.test('a server of the same batch that passes later prevents no second try', POSIX, async (t) => {
  const { site, command, rules, texts } = await beginWithServers(t)
  rules.fails = (name, text) => name === 'b' && text === 'one' && !site.tried.includes('b two')
  t.match(await command('deploy --back'), { code: 0, text: /s has passed.*servers first/s })
  t.equal(texts(), 'one one one one')
})

t.test('in the second rollback, callers wait until all servers have passed', POSIX, async (t) => {
  const { command, rules } = await beginWithServers(t)
  let isFirst = true
  rules.fails = () => {
    const fails = isFirst
    isFirst = false
    return fails
  }
  const [, second] = (await command('deploy --back')).text.split('servers first')
  t.match(second, /t has passed.*b is trying/s)
})

t.test('if the second rollback fails too, all moved machines return', POSIX, async (t) => {
  const { site, command, rules, texts } = await beginWithServers(t)
  rules.fails = (name, text) => name === 'b' && text === 'one'
  const { code, errors } = await command('deploy --back --batch 1')
  t.equal(code, 1)
  t.match(errors, /failed on b.*has returned a, s, t to/s)
  t.notMatch(errors, /different versions/)
  t.equal(texts(), 'two two two two')
  t.equal(site.tried.filter((one) => one === 'b one').length, 2)

  t.has(await command('deploy', 'three'), { code: 0 })
  t.has(await command('deploy --back'), { code: 0 })
  t.equal(texts(), 'two two two two')
})

t.test('the return leaves a machine alone that has not moved', POSIX, async (t) => {
  const { site, command, rules, texts } = await beginWithServers(t)
  rules.fails = (name, text) => name === 'b' && text === 'three'
  await command('deploy --batch 1', 'three')
  t.equal(texts(), 'three two three three')

  rules.fails = (name, text) => name === 'a' && text === 'two'
  t.match(await command('deploy --back --batch 1'), { code: 1, errors: /has returned s, t to/ })
  await site.simulation.run(60_000)
  t.equal(texts(), 'three two three three')
})

t.test('a machine that cannot return is named', POSIX, async (t) => {
  const { command, rules } = await beginWithServers(t)
  rules.fails = (name, text) => ['a one', 't two'].includes(`${name} ${text}`)
  t.match(await command('deploy --back'), {
    code: 1,
    errors: /has returned s to.*not return b, t: .*crashed.*restored one stays on b, t\./s,
  })
})

t.test('a server that fails stops the rollback', POSIX, async (t) => {
  const { site, command, rules } = await beginWithServers(t)
  rules.fails = (name, text) => name === 's' && text === 'one'
  t.has(await command('deploy --back --batch 1'), { code: 1 })
  t.same(site.tried, ['a one', 'b one', 's one', 's two'])
})

t.test('a caller that fails without any server stops the rollback', POSIX, async (t) => {
  let isBroken = false
  const { site, command } = await begin(t, (name) => ({
    trial() {
      if (isBroken && name === 'b' && site.read(name) === 'one') throw new Error('it has crashed')
    },
  }))
  for (const text of ['one', 'two']) await command('deploy', text)
  isBroken = true
  t.has(await command('deploy --back'), { code: 1 })
  t.same(site.texts(), ['one', 'two'])
})
