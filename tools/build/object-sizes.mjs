// Keeps the objects of large classes fast in a process that runs for long (docs/adr/0007).
//
// V8 fixes the size of a class's objects when it creates the seventh. If it has collected all
// earlier ones by then, it leaves no room for fields, and later objects with more than 15 of them
// are hash tables. So the first object of a class is followed by six blank ones.

/** A class with fewer fields needs nothing, unless it has subclasses that add theirs. */
const FIELDS_MIN = 13
/** Foreign classes whose constructors need no arguments, and have no effects. */
const FOREIGN_BASE = /\bEventEmitter$|net\.Socket$/

/**
 * A blank object runs only the constructor of the base. The promise holds the first object until
 * its subclass has added all fields.
 */
const HELPERS = [
  'class Blank {}',
  'const sizedClasses = new WeakSet();',
  'function fixSize(object, Base, Class) {',
  'sizedClasses.add(Class);',
  'Promise.resolve([object]).then(() => { for (let count = 0; count < 6; count++) Reflect.construct(Base, [], Class); });',
  '}',
].join(' ')

/** The plugin of Rollup. */
export function objectSizes() {
  return {
    name: 'object-sizes',
    renderChunk(code) {
      const { body } = this.parse(code)
      const additions = body.flatMap((statement) => additionsTo(classOf(statement), code))
      if (additions.length === 0) return null
      additions.unshift([body[0].end, HELPERS])
      const add = (text, [at, addition]) => `${text.slice(0, at)} ${addition}${text.slice(at)}`
      return additions.reduceRight(add, code)
    },
  }
}

/** Rollup turns a class into a variable if another one has the same name. */
function classOf(statement) {
  const node = statement.declarations?.[0].init ?? statement
  return node.type.startsWith('Class') ? node : undefined
}

/** @returns pairs of a position and the text to add there, in the order of the code. */
function additionsTo(node, code) {
  if (node === undefined) return []
  const { superClass, body } = node
  const base = superClass ? code.slice(superClass.start, superClass.end) : 'Blank'
  const fields = body.body.filter((part) => part.type === 'PropertyDefinition' && !part.static)
  const isLarge = fields.length >= FIELDS_MIN || code.includes(` extends ${node.id?.name} {`)
  if (superClass ? !FOREIGN_BASE.test(base) : !isLarge) return []

  const fix = `if (!sizedClasses.has(new.target)) fixSize(this, ${base}, new.target);`
  const heritage = superClass ? [] : [[body.start - 1, 'extends Blank']]
  const own = body.body.find(({ kind }) => kind === 'constructor')?.value
  if (own === undefined) {
    return [...heritage, [body.start + 1, `constructor(...all) { super(...all); ${fix} }`]]
  }
  if (/\bthis\b/.test(code.slice(own.start, own.body.start))) {
    throw new Error(`The parameters of the constructor of ${node.id?.name} must not use "this".`)
  }
  if (!superClass) return [...heritage, [own.body.start + 1, `super(); ${fix}`]]
  return [[own.body.body.find(({ expression }) => expression?.callee?.type === 'Super').end, fix]]
}
