// Writes test results as JUnit XML, which CI services read.

/** One test of a report. */
export interface TestCase {
  readonly name: string
  /** Missing if the test passed. */
  readonly problem?: {
    /** `error`: the test could not be finished. `skipped`: it has no result. */
    readonly type: 'failure' | 'error' | 'skipped'
    /** The first line is also the summary. */
    readonly text: string
  }
}

/**
 * Characters that XML 1.0 forbids, even as character references. With the flag `u`, this also
 * matches lone surrogates.
 */
const FORBIDDEN = /[^\t\n\r\x20-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu

/**
 * A report with one suite.
 * @param output the lines that the suite has printed.
 */
export function formatJunit(
  suite: string,
  cases: readonly TestCase[],
  seconds: number,
  output: readonly string[] = [],
): string {
  const count = (type: string) => cases.filter(({ problem }) => problem?.type === type).length
  const totals = `tests="${cases.length}" failures="${count('failure')}" errors="${count('error')}"`
  const time = `time="${seconds.toFixed(3)}"`
  // All checks share the same runs, so the time is split evenly. Some readers add up the times of
  // the tests, and others require them.
  const share = `time="${(seconds / cases.length).toFixed(3)}"`
  const lines = cases.map(({ name, problem }) => {
    const head = `    <testcase classname="${attribute(suite)}" name="${attribute(name)}" ${share}`
    if (problem === undefined) return `${head}/>`
    const { type, text } = problem
    const [summary = ''] = text.split('\n')
    const element = `<${type} message="${attribute(summary)}">${escaped(text)}</${type}>`
    return `${head}>\n      ${element}\n    </testcase>`
  })
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="lyre sim" ${totals} ${time}>`,
    `  <testsuite name="${attribute(suite)}" ${totals} skipped="${count('skipped')}" ${time}>`,
    ...lines,
    ...(output.length > 0 ? [`    <system-out>${escaped(output.join('\n'))}</system-out>`] : []),
    '  </testsuite>',
    '</testsuites>\n',
  ].join('\n')
}

function escaped(text: string): string {
  return text
    .replaceAll(FORBIDDEN, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .replaceAll(/[&<>"\r]/g, reference)
}

/**
 * Escapes an attribute value, including tabs and line feeds, which parsers would otherwise turn
 * into spaces.
 */
function attribute(text: string): string {
  return escaped(text).replaceAll(/[\t\n]/g, reference)
}

function reference(character: string): string {
  const name = { '&': 'amp', '<': 'lt', '>': 'gt', '"': 'quot' }[character]
  return `&${name ?? `#${character.charCodeAt(0)}`};`
}
