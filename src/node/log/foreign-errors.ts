// Removes the requests of HTTP clients from the errors that another logger has turned into JSON.
// JSON has no functions or instances, so only names and headers show this machinery.
// Spec: log.md 5.12.

import { hasStackTrace } from '../../../protocol/base/machinery.ts'
import { isObject } from '../../../protocol/base/plain-data.ts'

const HTTP_FIELDS = ['config', 'request', 'response', 'options']
/** A request of Node.js has its headers as the text `_header`. */
const HEADERS_KEYS = ['headers', '_header']

/** Changes the parsed JSON in place. */
export function removeHttpMachinery(json: object): void {
  for (const object of objectsIn(json)) {
    if (!hasStackTrace(object)) continue
    for (const key of HTTP_FIELDS)
      if (hasHeaders(Reflect.get(object, key))) Reflect.deleteProperty(object, key)
  }
}

function hasHeaders(field: unknown): boolean {
  for (const object of objectsIn(field)) if (HEADERS_KEYS.some((key) => key in object)) return true
  return false
}

/** Looks into an object after the caller has seen it, and so skips the fields that it deleted. */
function* objectsIn(json: unknown): Generator<object> {
  const objects = isObject(json) ? [json] : []
  for (const object of objects) {
    yield object
    for (const part of Object.values(object)) if (isObject(part)) objects.push(part)
  }
}
