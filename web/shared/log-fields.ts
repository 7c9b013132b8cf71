// Makes the fields of a record readable.

type Fields = Readonly<Record<string, unknown>>

/** The fields of a record, with its errors apart. */
export interface Parts {
  readonly values: readonly (readonly [name: string, text: string])[]
  /** For each error, its stack and those of its causes. */
  readonly stacks: readonly string[]
}

/**
 * The fields in one line: `bed=3 error="dry"`. It leaves out what the text of the record says
 * already.
 */
export function summaryOf(json: string, text: string): string {
  return entriesOf(json)
    .map(([name, value]) => [name, isError(value, name) ? value.message : value, value] as const)
    .filter(([, short, value]) => (short === value ? short !== text : !text.includes(`${short}`)))
    .map(([name, short]) => `${name}=${isWord(short) ? short : JSON.stringify(short)}`)
    .join('  ')
}

export function partsOf(json: string): Parts {
  const values: [string, string][] = []
  const stacks: string[] = []
  const take = (name: string, value: unknown, lead: string): void => {
    if (!isError(value, name)) {
      values.push([name, typeof value === 'string' ? value : JSON.stringify(value, null, 2)])
      return
    }
    const { message, stack, cause, name: type = 'Error', ...rest } = value
    const trace = typeof stack === 'string' ? stack : ''
    // The stacks of Firefox and Safari lack the message.
    const isWhole = trace !== '' && trace.includes(message)
    const head = `${typeof type === 'string' ? type : 'Error'}: ${message}`
    stacks.push(lead + (isWhole ? trace : `${head}\n${trace}`.trimEnd()))
    for (const [key, each] of Object.entries(rest)) take(`${name}.${key}`, each, '')
    if (cause !== undefined) take(`${name}.cause`, cause, 'Caused by ')
  }
  for (const [name, value] of entriesOf(json)) take(name, value, '')
  return { values, stacks }
}

function entriesOf(json: string): [string, unknown][] {
  return json === '' ? [] : Object.entries(JSON.parse(json))
}

function isError(value: unknown, name: string): value is Fields & { readonly message: string } {
  const { message, stack } = Object(value) as Fields
  return (
    typeof message === 'string' && (typeof stack === 'string' || /^error(\.cause)*$/.test(name))
  )
}

function isWord(value: unknown): boolean {
  return typeof value === 'string' && /^\S+$/.test(value)
}
