// Adapts mdBook's labels and search ranking to this manual.

document.getElementById("mdbook-theme-coal").textContent = "Dark";
document.getElementById("mdbook-searchbar").placeholder = "Search the manual";

{
  // Words that readers search for, and the manual's terms for them.
  const synonyms = [
    [/\bsso\b/g, "single sign-on"],
    [/\b(2fa|mfa|totp)\b/g, "one-time codes"],
    [/\b(gdpr|ccpa)\b/g, "export erase customer"],
    [/\bdelete\b/g, "erase"],
    [/\bbackups?\b/g, "back up"],
    [/\bdocker\b/g, "container"],
    [/\b(rbac|roles?)\b/g, "profiles"],
    // The index does not split names such as Signals.Send and email.relay, which pages often give in two parts.
    [/\./g, " "],
  ];
  // These titles are from docs/SUMMARY.md.
  const outsideManual =
    /^(Making common changes|Invariants and their tests|Contributing|Architecture|Testing|The documentation site|Decision records) »/;

  // Without a penalty, a very long section ranks high for almost any word.
  const weight = ({ breadcrumbs, body }) => (outsideManual.test(breadcrumbs) ? 0.3 : 1) / (1 + body.length / 8000);

  const search = elasticlunr.Index.prototype.search;
  elasticlunr.Index.prototype.search = function (query, options) {
    const reworded = synonyms.reduce((text, [word, term]) => text.replace(word, term), query.toLowerCase());
    const results = [...new Set([query.toLowerCase(), reworded])]
      .flatMap((text) => search.call(this, text, options))
      .map((result) => ({ ...result, score: result.score * weight(result.doc) }))
      .sort((a, b) => b.score - a.score);
    const seen = new Set();
    return results.filter(({ ref }) => !seen.has(ref) && seen.add(ref));
  };
}
