// Finds the values in the queries of URLs, and the tokens in their paths. Web APIs take their keys
// there under any name, and HTTP clients repeat the URL in their errors.

/** From the first query to the end of its line, because a value may have spaces or quotes. */
const FROM_QUERY = /(?<![\s=(])\?(?=[\w%$&[]).*/g
const PARAMETER = /([?&]([\w%$.;~+:[\]-]{1,256})=)([^\s&"#]+)/g
/** What follows a URL in a sentence or in a stack. */
const AFTER_URL = /(?::\d{1,9}:\d{1,9})?[).,:;'`>\\]{0,8}$/
/** Up to the end of its path. */
const HTTP_URL = /https?:\/\/[^\s\p{Cc}"'`<>\\?#]*/giu
/** A segment of a path, without the punctuation of a sentence at its end. */
const SEGMENT = /(?<=(?<!:\/)\/)[^/]*[^/).,:;!\]}]/g
const TOKEN = /^(?=.*\d)(?=.*[a-z])(?=.*[A-Z]).{16}/
/** In a stack, a line and a column follow. */
const FILE_ENDING = /\.[a-z\d]{1,8}(?::\d+){0,2}$/i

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

export function hasHttpUrl(text: string): boolean {
  return text.search(HTTP_URL) >= 0
}

export function replacePathTokens(text: string, mask: string): string {
  return text.replace(HTTP_URL, (url) =>
    url.replace(SEGMENT, (segment) => (isToken(segment) ? mask : segment)),
  )
}

function isToken(segment: string): boolean {
  // An escape such as `%C3` would give any word a digit and a capital.
  return TOKEN.test(segment.replace(/%../g, '%')) && !FILE_ENDING.test(segment)
}
