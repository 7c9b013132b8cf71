// Finds the values in the queries of URLs. Web APIs take their keys there under any name, and HTTP
// clients repeat the URL in their errors.

/** From the first query to the end of its line, because a value may have spaces or quotes. */
const FROM_QUERY = /(?<![\s=(])\?(?=[\w%$&[]).*/g
const PARAMETER = /([?&]([\w%$.;~+:[\]-]{1,256})=)([^\s&"#]+)/g
/** What follows a URL in a sentence or in a stack. */
const AFTER_URL = /(?::\d{1,9}:\d{1,9})?[).,:;'`>\\]{0,8}$/

/** @param replace returns the text that stands for a value. */
export function replaceQueryValues(
  text: string,
  replace: (name: string, value: string) => string,
): string {
  if (!text.includes('?')) return text
  const inParameter = (_: string, start: string, name: string, rest: string): string => {
    const end = rest.search(AFTER_URL)
    return start + replace(name, rest.slice(0, end)) + rest.slice(end)
  }
  return text.replace(FROM_QUERY, (line) => line.replace(PARAMETER, inParameter))
}
