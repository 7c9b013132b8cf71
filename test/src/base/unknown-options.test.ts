import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { refuseUnknownOptions, warnOfUnknownOptions } from '../../../src/base/unknown-options.ts'
import { wholeList } from '../../support/list-patterns.ts'

const NAMES = { exclude: true, signal: true }

/** The warnings of a node after it was given each of these options. */
async function warningsAfter(...given) {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const warnings = []
  for (const options of given) warnOfUnknownOptions(lyre, 'publish()', options, NAMES)
  lyre.on('warning', ({ code, text }) => warnings.push(`${code}: ${text}`))
  await simulation.run(1)
  return warnings
}

t.test(
  'a refusal names the function, the unknown option, and the nearest or all known ones',
  async (t) => {
    const advices = {
      excludes: 'did you mean exclude?',
      constructor: 'the options are exclude, signal',
    }
    for (const [key, advice] of Object.entries(advices)) {
      t.throws(() => refuseUnknownOptions('publish()', { [key]: 1 }, NAMES), {
        name: 'UsageError',
        message: `there is no option ${key} of publish(); ${advice}`,
      })
    }
    t.throws(() => refuseUnknownOptions('publish()', 5, NAMES), /publish\(\) has to be an object/)
  },
)

t.test('each unknown option causes one warning, however often it is given', async (t) => {
  t.same(await warningsAfter({ excludes: 1, exclude: 1 }, { excludes: 2, toString: 3 }), [
    'option-unknown: publish() ignores the unknown option excludes; did you mean exclude?',
    'option-unknown: publish() ignores the unknown option toString; the options are exclude, signal',
  ])
})

t.test('a value in place of the options causes a warning', async (t) => {
  t.match(
    await warningsAfter(5_000, '.env', ['.env'], new AbortController().signal),
    wholeList([
      /ignores a number, because it takes an object/,
      /ignores a string,/,
      /ignores an Array,/,
      /ignores an AbortSignal,/,
    ]),
  )
})

t.test('correct options cause no warning, also as an instance of a class', async (t) => {
  class Options {
    exclude = []
    describe() {}
  }
  t.same(await warningsAfter(undefined, null, {}, new Options(), new AbortController()), [])
})

t.test('without a node or a handler, the warning is printed', async (t) => {
  const printed = t.capture(console, 'warn', () => {}).args
  const simulation = new Simulation({ seed: 1 })
  warnOfUnknownOptions(undefined, 'first()', { a: 1 }, NAMES)
  warnOfUnknownOptions(simulation.createLyre(), 'second()', { b: 1 }, NAMES)
  await simulation.run(1)
  t.match(
    printed(),
    wholeList([[/^lyre: first\(\) ignores the unknown option a;/], [/^lyre: second\(\)/]]),
  )
})

t.test('a misspelt getter of a class causes a warning', async (t) => {
  class Base {
    get excludes() {
      return []
    }
  }
  class Options extends Base {}
  t.match(await warningsAfter(new Options()), wholeList([/ignores the unknown option excludes;/]))
  const printed = t.capture(console, 'warn', () => {}).args
  refuseUnknownOptions('third()', new Options(), NAMES)
  t.match(printed(), wholeList([[/^lyre: third\(\) ignores the unknown option excludes;/]]))
})
