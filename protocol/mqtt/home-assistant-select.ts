// Translates between the values of a choice and the titles that Home Assistant shows.
// Spec: home-assistant.md 6.3.

import type { Choice } from '../descriptions/fields.ts'

/** The options and the command of a `select`. */
export function selectOptionsOf(choices: readonly Choice[]): object {
  const options = optionsOf(choices)
  const payloads = dictionaryOf(options.map(({ title, value }) => [title, JSON.stringify([value])]))
  return {
    options: options.map(({ title }) => title),
    command_template: `{{ ${payloads}[value] }}`,
  }
}

/** The Jinja expression for the title of the value in a variable, up to its `else`. */
export function selectStateOf(choices: readonly Choice[], variable: string): string {
  const titles = dictionaryOf(optionsOf(choices).map(({ title, value }) => [value, title]))
  return `${titles}.get(${variable}) if ${variable} is string or ${variable} is number`
}

/** Home Assistant needs distinct titles, and takes an empty one or `none` as no state. */
function optionsOf(choices: readonly Choice[]): Choice[] {
  const taken = new Set(['', 'none'])
  return choices.flatMap(({ value, title: given }) => {
    if (value === null) return []
    const plain = given.replace(/\p{Cs}/gu, ' ').trim()
    const title = taken.has(plain.toLowerCase()) ? JSON.stringify(value) : plain
    taken.add(title.toLowerCase())
    return [{ value, title }]
  })
}

/** Jinja reads the literals of JSON, so no title or value can become code. */
function dictionaryOf(pairs: readonly (readonly unknown[])[]): string {
  return `{${pairs.map((pair) => pair.map((each) => JSON.stringify(each)).join(': ')).join(', ')}}`
}
