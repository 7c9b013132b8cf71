import t from 'tap'
import { formatJunit } from '../../../sim/sweeps/junit-xml.ts'

t.test('a report counts its tests by their problem', async (t) => {
  const xml = formatJunit(
    'shop.mjs',
    [
      { name: 'good' },
      { name: 'bad', problem: { type: 'failure', text: 'first\nsecond' } },
      { name: 'dead', problem: { type: 'error', text: 'it hangs' } },
      { name: 'unknown', problem: { type: 'skipped', text: 'not reached' } },
    ],
    1.5,
  )
  t.match(
    xml,
    '<testsuite name="shop.mjs" tests="4" failures="1" errors="1" skipped="1" time="1.500">',
  )
  t.match(xml, '<testcase classname="shop.mjs" name="good" time="0.375"/>')
  t.match(xml, '<failure message="first">first\nsecond</failure>')
})

t.test('names and texts may have any character', async (t) => {
  const name = '<a href="&">]]>\t\n\x00\x1b\ud800\uffff😀'
  const xml = formatJunit('s', [{ name, problem: { type: 'failure', text: name } }], 0)
  const rest = '\\u0000\\u001b\\ud800\\uffff😀'
  t.match(xml, `name="&lt;a href=&quot;&amp;&quot;&gt;]]&gt;&#9;&#10;${rest}"`)
  t.match(xml, `>&lt;a href=&quot;&amp;&quot;&gt;]]&gt;\t\n${rest}</failure>`)
})
