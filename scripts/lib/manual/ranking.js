// Searches for the manual's terms beside the words that a user has typed, and ranks the pages of tasks above references
// and pages for contributors. mdBook itself has no synonyms, and can only leave a page out.
(() => {
  /** @typedef {{ref: string, score: number}} Hit */
  /** @typedef {{search: (query: string, options: unknown) => Hit[]}} Index */
  /** @typedef {{Index: {prototype: Index}, tokenizer: (text: string) => string[], stemmer: (word: string) => string}} Elasticlunr */
  /** @type {{search: {doc_urls: string[]}, elasticlunr: Elasticlunr}} */
  const site = /** @type {any} */ (window)
  const { tokenizer, stemmer } = site.elasticlunr
  /** @type {[string, number][]} */
  const weights = [['develop/', 0.25], ['reference/benchmarks', 0.25], ['operate/upgrade', 0.6], ['reference/', 0.5]]

  // Each term of the manual, with the single words that users type for it.
  const synonyms = {
    'application': ['app', 'client'],
    'identity provider': ['idp'],
    'login': ['signin', 'logon'],
    'logout': ['signout', 'logoff'],
    'mfa': ['2fa', 'totp', 'otp'],
    'path prefix': ['subpath', 'subfolder', 'subdirectory'],
    'postgresql': ['postgres'],
    'require': ['enforce', 'force', 'mandatory'],
    'restrict': ['limit'],
    'roll back': ['rollback', 'downgrade'],
    'sign-up': ['signup'],
    'switch off': ['disable'],
  }
  const terms = new Map(Object.entries(synonyms).flatMap(([term, words]) => words.map(word => [stemmer(word), term])))

  const index = site.elasticlunr.Index.prototype
  const search = index.search
  index.search = function (query, options) {
    const reworded = tokenizer(query).map(word => terms.get(stemmer(word)) ?? word).join(' ')
    /** @type {Map<string, Hit>} */
    const best = new Map()
    for (const hit of [...new Set([query, reworded])].flatMap(words => search.call(this, words, options))) {
      const url = site.search.doc_urls[Number(hit.ref)]
      hit.score *= weights.find(([start]) => url.startsWith(start))?.[1] ?? 1
      if (hit.score > (best.get(hit.ref)?.score ?? -Infinity)) best.set(hit.ref, hit)
    }
    return [...best.values()].sort((one, other) => other.score - one.score)
  }
})()
