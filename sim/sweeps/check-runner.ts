// Implements check(): runs a scenario with many seeds (a sweep), and rejects if the sweep fails.

import { existsSync } from 'node:fs'
import { isAbsolute, join, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { workerData } from 'node:worker_threads'
import { checkInteger, checkType } from '../../src/base/argument-checks.ts'
import { refuseUnknownOptions } from '../../src/base/unknown-options.ts'
import { UsageError } from '../../src/errors.ts'
import { planWifi } from '../runs/wifi.ts'
import type { ScenarioVerdict } from '../scenarios/plan-and-result-types.ts'
import type { CheckOptions, CheckResult } from './check-types.ts'
import { JunitFile } from './junit-file.ts'
import type { Outcome } from './outcome.ts'
import { createReproFolder } from './repro-file.ts'
import { checkLines, describeCounts } from './result-formatting.ts'
import { ScenarioReport, seedArguments } from './scenario-report.ts'
import { sweep } from './seed-sweep.ts'
import { SCENARIO_SEEDS, type Seeds, Totals } from './totals.ts'
import { unreachedLines } from './unreached-timers.ts'
import { CORES, entryNear, WorkerPool } from './worker-pool.ts'

const NUMBERS = { budgetMs: 0, jobs: 1, stormMs: 0, calmMs: 0, hangMs: 1 } as const
const TEXTS = { faults: true, repro: true, junit: true }

/** See check(). */
export async function checkFile(file: unknown, options: CheckOptions): Promise<CheckResult> {
  if (workerData?.lyre === 'sim') {
    throw new UsageError('a scenario cannot call check(); give it a file of its own')
  }
  checkOptions(options)

  const { jobs = CORES, budgetMs, hangMs, faults, stormMs, calmMs, repro = '.', signal } = options
  const scenario = pathOf(file)
  const totals = new Totals(seedsOf(options.seeds))

  const wifi = options.wifi !== undefined && {
    wifi: planWifi(options.wifi).wifi ?? ('none' as const),
  }
  const strict = options.strict !== undefined && { strict: options.strict }
  const settingsOf = (seed: number) => ({
    seed,
    faults,
    stormMs,
    calmMs,
    ...wifi,
    ...strict,
    failOnErrors: options.failOnErrors,
  })

  const report = new ScenarioReport({
    scenario,
    folder: repro,
    command: 'npx lyre',
    argumentsOf: (seed) => seedArguments(scenario, settingsOf(seed)),
  })
  createReproFolder(repro)
  const junit = options.junit === undefined ? undefined : new JunitFile(options.junit, scenario)

  const stories: string[] = []
  const runnerCount = Math.min(jobs, totals.of)
  try {
    const pool = new WorkerPool({ entry: ownEntry(), scenario, count: runnerCount, hangMs, signal })
    await sweep(pool, totals, {
      runnerCount,
      budgetMs,
      bail: options.bail,
      jobOf: (seed) => ({ settings: settingsOf(seed) }),
      ended: (seed, outcome) => {
        const story = report.add(seed, outcome as Outcome<ScenarioVerdict>)
        if (story === undefined) return
        stories.push(story.text)
        junit?.add(outcome, story.text)
      },
    })
  } catch (error) {
    junit?.end(totals, (error as Error).message)
    throw error
  }

  const isInterrupted = signal?.aborted === true
  junit?.end(totals, isInterrupted ? 'it was interrupted' : undefined)
  if (totals.ending !== 'passed') {
    const summary = [
      `${describeCounts(totals, isInterrupted)} (${scenario})`,
      ...checkLines(totals),
    ]
    throw new Error([...stories, summary.join('\n')].join('\n\n'))
  }
  signal?.throwIfAborted()

  const { ran, sometimes, warningTexts: warnings, work, unreached, digest } = totals
  for (const warning of warnings) process.emitWarning(`${scenario}: ${warning}`)
  if (totals.hint !== undefined) process.stderr.write(`${scenario}: hint: ${totals.hint}\n`)
  for (const line of totals.functions.lines) process.stderr.write(`${scenario}: ${line}\n`)
  for (const line of unreachedLines(unreached)) process.stderr.write(`${scenario}: ${line}\n`)
  return {
    ran,
    sometimes: Object.fromEntries(sometimes),
    programs: work.programs,
    neverWorked: work.neverWorked,
    warnings,
    unreached,
    neverRan: totals.functions.neverRan,
    digest,
  }
}

function checkOptions(options: CheckOptions): void {
  refuseUnknownOptions('check()', options, {
    seeds: true,
    ...NUMBERS,
    ...TEXTS,
    wifi: true,
    strict: true,
    failOnErrors: true,
    bail: true,
    signal: true,
  })
  checkType('strict', options.strict, 'boolean')
  checkType('bail', options.bail, 'boolean')
  for (const [key, min] of Object.entries(NUMBERS) as [keyof typeof NUMBERS, number][]) {
    checkInteger(key, options[key] ?? min, { min })
  }
  for (const key of Object.keys(TEXTS) as (keyof typeof TEXTS)[]) {
    checkType(key, options[key] ?? '', 'string')
  }
  if (options.signal && !('aborted' in Object(options.signal))) {
    throw new UsageError(`signal has to be an AbortSignal, not ${String(options.signal)}`)
  }
}

function seedsOf(seeds: CheckOptions['seeds'] = SCENARIO_SEEDS): Seeds {
  const range: Seeds = typeof seeds === 'number' ? { first: 1, last: seeds } : Object(seeds)
  const { first, last } = range
  if (Number.isSafeInteger(first) && Number.isSafeInteger(last) && first >= 0 && first <= last) {
    refuseUnknownOptions('seeds', range, { first: true, last: true })
    return { first, last }
  }
  throw new UsageError(
    'seeds has to be a count such as 200, or a range such as { first: 1, last: 200 }',
  )
}

/** Test runners have their own URL class, so a URL is recognized by its `href`. */
function pathOf(file: unknown): string {
  const text: unknown = typeof file === 'string' ? file : Object(file).href
  if (typeof text !== 'string' || (text !== file && !text.startsWith('file:'))) {
    throw new UsageError(
      "check() needs the file of a scenario, because threads load it: check(new URL('./shop.mjs', import.meta.url))",
    )
  }
  const path = text.startsWith('file:') ? fileURLToPath(text) : text
  return isAbsolute(path) ? relative('.', path) || '.' : path
}

/**
 * Finds the worker entry point beside this file. Falls back to the project's Lyre in a bundle, or
 * in an ES module (no `__dirname`).
 */
function ownEntry(): string | undefined {
  const beside = typeof __dirname === 'string' ? join(__dirname, '../sim/thread.js') : ''
  return existsSync(beside) ? beside : entryNear(resolve('package.json'))
}
