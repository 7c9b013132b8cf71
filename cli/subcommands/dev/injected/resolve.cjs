// Leads an import to its mock. `lyre dev` writes mocks.json beside its copy of this file.

const { readFileSync } = require('node:fs')

const mocks = new Map(JSON.parse(readFileSync(`${__dirname}/mocks.json`, 'utf8')))

/** A mock that imports its original gets the real one, so that it can replace only a part. */
function mockOf(name, parentURL) {
  return mocks.get(name) === parentURL ? undefined : mocks.get(name)
}

function resolve(specifier, context, next) {
  const replace = (name) => {
    const url = mockOf(name, context.parentURL)
    return url && { url, shortCircuit: true }
  }
  const finish = (found) => replace(found.url) ?? found
  const found = replace(specifier) ?? next(specifier, context)
  return found.then ? found.then(finish) : finish(found)
}

module.exports = { mocks, mockOf, resolve }
