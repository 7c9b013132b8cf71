/**
 * The files whose coverage `npm run test:protocol` measures. Its tests also load parts of src/ and
 * sim/.
 */

// biome-ignore lint/style/noDefaultExport: tap loads the default export.
export default () => 'protocol/**/*.ts'
