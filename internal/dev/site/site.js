// @ts-check
// Connects the pages of the manual with the model, and adds what mdBook has no setting for. This script lies at the top of the site.
{
  const script = /** @type {HTMLScriptElement} */ (document.currentScript);
  const model = new URL("model/", script.src).href;

  // On a site without the manual, index.html is the model, so shared runs may name that page.
  // No heading has "=" in its anchor.
  if (location.hash.includes("=")) location.replace(model + location.hash);

  const link = document.createElement("a");
  link.className = "model";
  link.href = model;
  link.textContent = "Model";
  document.querySelector(".right-buttons")?.append(link);
}

// The sidebar comes first, and has a link for each page.
{
  const main = /** @type {HTMLElement} */ (document.querySelector("main"));
  const skip = document.createElement("a");
  main.id = "content";
  main.tabIndex = -1;
  skip.className = "skip";
  skip.href = "#content";
  skip.textContent = "Skip to the content";
  document.body.prepend(skip);
  // The menu's button is a label, which the keyboard does not reach by itself.
  const menu = document.getElementById("mdbook-sidebar-toggle");
  menu?.setAttribute("role", "button");
  menu?.setAttribute("tabindex", "0");
  menu?.addEventListener("keydown", (e) => {
    if (e.key !== "Enter" && e.key !== " ") return;
    e.preventDefault();
    menu.click();
  });
  // Wide code and tables scroll, which the keyboard can do only with the focus.
  for (const box of main.querySelectorAll("pre > code, .table-wrapper"))
    if (box.scrollWidth > box.clientWidth) box.setAttribute("tabindex", "0");
}

// The search ignores words such as "a", but would mark them in its results and on the page.
{
  const results = /** @type {HTMLElement} */ (
    document.getElementById("mdbook-searchresults")
  );
  const counts = (/** @type {string} */ word) =>
    /** @type {any} */ (window).elasticlunr.stopWordFilter(word.toLowerCase());
  const unmark = () => {
    for (const link of results.querySelectorAll("a")) {
      const url = new URL(link.href);
      const words = (url.searchParams.get("highlight") ?? "")
        .split(" ")
        .filter(counts);
      url.search = "highlight=" + encodeURIComponent(words.join(" "));
      link.href = url.href;
      const stems = words.map((word) =>
        /** @type {any} */ (window).elasticlunr.stemmer(word.toLowerCase()),
      );
      for (const mark of link.parentElement?.querySelectorAll("em") ?? [])
        if (
          !stems.some((stem) =>
            mark.textContent?.toLowerCase().startsWith(stem),
          )
        )
          mark.replaceWith(mark.textContent ?? "");
    }
  };
  new MutationObserver(unmark).observe(results, { childList: true });
  if (results.firstChild) unmark(); // a search in the address may have ended already
}

// The search also ignores "no" and "who", and so takes "no master" for "who is the master". A heading with the
// question's own words therefore comes first.
{
  const results = /** @type {HTMLElement} */ (
    document.getElementById("mdbook-searchresults")
  );
  const bar = /** @type {HTMLInputElement} */ (
    document.getElementById("mdbook-searchbar")
  );
  const promote = () => {
    const question = bar.value.trim().toLowerCase();
    const best = [...results.children].find((result) =>
      result.querySelector("a")?.textContent?.toLowerCase().includes(question),
    );
    if (best?.previousElementSibling) results.prepend(best);
  };
  new MutationObserver(promote).observe(results, { childList: true });
  promote();
}
