/** Words of a question that do not help to find its answer. */
const STOP_WORDS = new Set(
  "a an and are be can do does for how i in is it me my of on or should the to use what when where which with".split(
    " ",
  ),
);

/** Tasks and concepts rank above the reference, and that above the pages for contributors. */
function weightOf(id) {
  if (/\/(tutorials|how-to|concepts)\//.test(id)) return 1;
  return /\/reference\/|windows-compatibility/.test(id) ? 0.4 : 0.15;
}

/** MiniSearch options for queries that are typed as questions. */
export const searchOptions = {
  processTerm(term) {
    const word = term.toLowerCase();
    // Terms match as prefixes, so the stem finds the other forms of the word.
    return STOP_WORDS.has(word) ? null : [...new Set([word, word.replace(/(?<=\w{4})(ing|ed|e?s)$/, "")])];
  },
  prefix: (term) => term.length > 2,
  fuzzy: (term) => (term.length > 5 ? 0.15 : false),
  boost: { title: 4, titles: 2, text: 1 },
  boostDocument: weightOf,
};
