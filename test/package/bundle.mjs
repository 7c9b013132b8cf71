/** Bundles a program with its dependencies into one file: `node bundle.mjs rollup in.js out.js`. */

import { basename, dirname } from 'node:path'
import commonjs from '@rollup/plugin-commonjs'
import json from '@rollup/plugin-json'
import { nodeResolve } from '@rollup/plugin-node-resolve'
import { build } from 'esbuild'
import { rollup } from 'rollup'
import webpack from 'webpack'

const BANNER =
  "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url)"
/** Packages that are not installed stay external, and fail only when they are loaded. */
const OPTIONAL = ['prom-client', '@prometheus-io/client']

const BUNDLERS = {
  esbuild: (source, target, options) =>
    build({
      entryPoints: [source],
      outfile: target,
      bundle: true,
      platform: 'node',
      format: target.endsWith('.mjs') ? 'esm' : 'cjs',
      ...options,
    }),

  'esbuild with require': (source, target) =>
    BUNDLERS.esbuild(source, target, { banner: { js: BANNER } }),

  // Conditions of the user switch off `module`, by which packages usually recognize a bundler.
  'esbuild with conditions': (source, target) =>
    BUNDLERS.esbuild(source, target, { conditions: ['production'] }),

  async rollup(source, target) {
    const plugins = [
      nodeResolve({ preferBuiltins: true, exportConditions: ['node'] }),
      commonjs(),
      json(),
    ]
    const bundle = await rollup({ input: source, external: OPTIONAL, plugins })
    const format = target.endsWith('.mjs') ? 'es' : 'cjs'
    await bundle.write({ file: target, format, inlineDynamicImports: true })
  },

  webpack: (source, target) =>
    new Promise((resolve, reject) => {
      const output = { path: dirname(target), filename: basename(target) }
      webpack({ mode: 'production', target: 'node20', entry: source, output }, (error, stats) => {
        if (error || stats.hasErrors()) reject(error ?? new Error(stats.toString()))
        else resolve()
      })
    }),
}

const [bundler, source, target] = process.argv.slice(2)
await BUNDLERS[bundler](source, target)
