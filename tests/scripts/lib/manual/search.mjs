// Prints what the search field of a built site finds, best first: node search.mjs SITE WORDS…
import { readFileSync } from 'node:fs'
import { createContext, runInContext } from 'node:vm'

const [site, ...words] = process.argv.slice(2)
const page = readFileSync(`${site}/index.html`, 'utf8')
const browser = createContext({ search: {}, console })
runInContext('window = this', browser)
for (const [script] of page.matchAll(/\b(elasticlunr|ranking|searchindex)[\w.-]*\.js/g)) {
  runInContext(readFileSync(`${site}/${script}`, 'utf8'), browser)
}
const { index, doc_urls, search_options, results_options } = browser.search
const hits = browser.elasticlunr.Index.load(index).search(words.join(' '), search_options)
for (const hit of hits.slice(0, results_options.limit_results)) console.log(doc_urls[hit.ref])
