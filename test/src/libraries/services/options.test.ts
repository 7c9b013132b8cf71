import t from 'tap'
import { all, defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { startNodes } from '../../../support/simulation.ts'

t.test('a misspelt option of a call or a service causes a warning', async (t) => {
  const { simulation, nodes } = await startNodes(t, {})
  const [lyre] = nodes
  const texts = []
  lyre.on('warning', ({ text }) => texts.push(text))
  const motor = defineService('motor', { mvoe: { oneAtATime: true } })
  serve(lyre, motor, { move() {} }, { onerror() {} })
  use(lyre, motor, { timeout: 5 })
  all(lyre, motor, { peer: 'ada' })
  await simulation.run(1)
  t.match(
    texts,
    wholeList([
      /^serve\(\) ignores the unknown option onerror/,
      /^the service motor ignores the unknown option mvoe; the only option is move$/,
      /^use\(\) ignores the unknown option timeout/,
      /^all\(\) ignores the unknown option peer/,
    ]),
  )
})

t.test('a misspelt option of a method is printed, because a definition has no node', async (t) => {
  const printed = t.capture(console, 'warn', () => {}).args
  defineService('motor', { move: { oneAtaTime: true }, oneAtATime: true })
  t.match(
    printed(),
    wholeList([
      [/motor\.move ignores the unknown option oneAtaTime/],
      [/motor\.oneAtATime ignores a boolean/],
    ]),
  )
})

t.test('options of methods count also in a Map, inherited or behind a getter', async (t) => {
  const move = { oneAtATime: true }
  class Methods {
    get move() {
      return move
    }
  }
  for (const methods of [new Map([['move', move]]), Object.create({ move }), new Methods()]) {
    t.strictSame(defineService('motor', methods).methods, { move })
  }
})
