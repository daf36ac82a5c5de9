// The search page. It scans the text of all sections (searchIndex), and shows the best section of each page that has all the words.
"use strict";
(() => {
  const MAX_RESULTS = 50, MAX_WORDS = 12;
  const input = document.querySelector(".manual-search input");

  // Matches at the start of a word, and ignores a plural's "s".
  function patternOf(word) {
    const literal = word.replace(/^([a-z]{3,}[^s])s$/i, "$1").replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
    return (/^[a-z0-9]/i.test(word) ? "(?<![a-z0-9])" : "") + literal;
  }

  // Guides come before the reference, and the reference before the course and the internals.
  function weightOf(address) {
    return /^(course|decisions|formats|internals|repository)\//.test(address) ? 0.25 : address.startsWith("reference/") ? 0.7 : 1;
  }

  function bestSection(page, words, phrase) {
    const count = (text, pattern) => (text.match(pattern) || []).length;
    const name = `${page.title} ${page.address.replace(/^.*\/|(index)?\.html$/g, "")}`;
    const scored = page.sections.map(([anchor, heading, text], position) => {
      const scoreOf = word => 6 * !!count(name, word) + 4 * !!count(position ? heading : name, word) + Math.log2(1 + count(text, word));
      const scores = words.map(scoreOf);
      const score = scores.includes(0) ? 0 : weightOf(page.address) * scores.reduce((a, b) => a + b, 3 * scoreOf(phrase));
      return {score, text, page, link: page.address + (position ? "#" + anchor : ""), title: page.title + (position ? " › " + heading : "")};
    });
    return scored.reduce((best, next) => next.score > best.score ? next : best);
  }

  function element(tag, ...children) {
    const made = document.createElement(tag);
    made.append(...children);
    return made;
  }

  function draw({text, page, link, title}, anyWord) {
    const found = text.search(anyWord), start = found > 80 ? text.lastIndexOf(" ", found - 60) + 1 : 0, end = text.indexOf(" ", start + 200);
    const excerpt = (start ? "… " : "") + (end < 0 ? text.slice(start) : text.slice(start, end) + " …");
    return element("section", element("h2", Object.assign(element("a", title), {href: link})),
                   element("small", page.address.replace(/(\/index)?\.html$/, "").replaceAll("/", " / ")),
                   element("p", ...excerpt.split(anyWord).map((piece, at) => at % 2 ? element("mark", piece) : piece)));
  }

  function search() {
    const patterns = (input.value.match(/[^\s"]+/g) || []).slice(0, MAX_WORDS).map(patternOf);
    const words = patterns.map(pattern => new RegExp(pattern, "gi")), phrase = new RegExp(patterns.join("s? ") + "s?(?![a-z])", "gi");
    const found = words.length ? searchIndex.map(page => bestSection(page, words, phrase)).filter(result => result.score) : [];
    const shown = found.sort((a, b) => b.score - a.score).slice(0, MAX_RESULTS);
    document.getElementById("results").replaceChildren(...shown.map(result => draw(result, new RegExp(`(${patterns.join("|")})`, "i"))));
    const total = ["No page matches.", "One page matches."][found.length] || `${found.length} pages match.`;
    document.getElementById("summary").textContent =
      !words.length ? "Type into the field above." : total + (found.length > MAX_RESULTS ? ` These are the best ${MAX_RESULTS}.` : "");
  }

  input.value = new URLSearchParams(location.search).get("q") || "";
  input.addEventListener("input", () => {
    search();
    history.replaceState(null, "", "?" + new URLSearchParams({q: input.value}));
  });
  input.focus();
  search();
})();
