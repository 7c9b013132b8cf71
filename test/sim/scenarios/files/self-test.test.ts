/** The self-test of the rewrites of esbuild's output. */

import * as esbuild from 'esbuild'
import t from 'tap'
import { testRewrites } from '../../../../sim/scenarios/files/bundle/self-test.ts'

t.test('an esbuild that prints in another way is refused', async (t) => {
  t.teardown(() => esbuild.stop())
  const build = (options) => esbuild.build({ ...options, minifyWhitespace: true })
  await t.rejects(testRewrites({ ...esbuild, build }), /how esbuild .* prints catch blocks/)
})
