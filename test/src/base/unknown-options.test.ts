import t from 'tap'
import { refuseUnknownOptions } from '../../../src/base/unknown-options.ts'

const NAMES = { exclude: true, signal: true }

const check = (options) => refuseUnknownOptions('publish()', options, NAMES)

t.test(
  'a refusal names the function, the unknown option, and the nearest or all known ones',
  async (t) => {
    const advices = {
      excludes: 'did you mean exclude?',
      constructor: 'the options are exclude, signal',
    }
    for (const [key, advice] of Object.entries(advices)) {
      t.throws(() => check({ [key]: 1 }), {
        name: 'UsageError',
        message: `there is no option ${key} of publish(); ${advice}`,
      })
    }
  },
)

t.test('a value in place of the options is refused', async (t) => {
  for (const value of [null, 5_000, '.env', ['.env'], new AbortController().signal])
    t.throws(() => check(value), /publish\(\) has to be an object/)
})

t.test('correct options are accepted, also as an instance of a class', async (t) => {
  class Options {
    exclude = []
    describe() {}
  }
  for (const options of [{}, new Options(), new AbortController()])
    t.doesNotThrow(() => check(options))
})

t.test('a misspelt getter of a class is refused', async (t) => {
  class Base {
    get excludes() {
      return []
    }
  }
  class Options extends Base {}
  t.throws(() => check(new Options()), /there is no option excludes/)
})
