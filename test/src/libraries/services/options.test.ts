import t from 'tap'
import { all, defineService, serve, use } from '../../../../src/libraries/services/index.ts'
import { startNodes } from '../../../support/simulation.ts'

t.test('a misspelt option of a call or a service is refused', async (t) => {
  const [lyre] = (await startNodes(t, {})).nodes
  const motor = defineService('motor')
  t.throws(() => serve(lyre, motor, { move() {} }, { onerror() {} }), /no option onerror of serve/)
  t.throws(() => use(lyre, motor, { timeout: 5 }), /no option timeout of use/)
  t.throws(() => all(lyre, motor, { peer: 'ada' }), /no option peer of all/)
})

t.test('options for a method without a handler cause a warning', async (t) => {
  const { simulation, nodes } = await startNodes(t, {})
  const texts = []
  nodes[0].on('warning', ({ text }) => texts.push(text))
  serve(nodes[0], defineService('motor', { mvoe: { oneAtATime: true } }), { move() {} })
  await simulation.run(1)
  t.strictSame(texts, ['the service motor has no handler for mvoe; the only method is move'])
})

t.test('a misspelt option of a method is refused', async (t) => {
  t.throws(() => defineService('motor', { move: { oneAtaTime: true } }), /no option oneAtaTime/)
  t.throws(() => defineService('motor', { oneAtATime: true }), /has to be an object/)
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
