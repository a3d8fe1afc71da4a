// Ranks the pages of tasks above references and pages for contributors. mdBook itself can only leave a page out.
(() => {
  /** @typedef {{ref: string, score: number}} Hit */
  /** @type {{search: {doc_urls: string[]}, elasticlunr: {Index: {prototype: {search: (...query: unknown[]) => Hit[]}}}}} */
  const site = /** @type {any} */ (window)
  /** @type {[string, number][]} */
  const weights = [['develop/', 0.25], ['reference/benchmarks', 0.25], ['operate/upgrade', 0.6], ['reference/', 0.5]]

  const index = site.elasticlunr.Index.prototype
  const search = index.search
  index.search = function (...query) {
    const hits = search.apply(this, query)
    for (const hit of hits) {
      const url = site.search.doc_urls[Number(hit.ref)]
      hit.score *= weights.find(([start]) => url.startsWith(start))?.[1] ?? 1
    }
    return hits.sort((one, other) => other.score - one.score)
  }
})()
